/** The large bounds of streams at their real values. decide.test.ts checks the details with small ones. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { decide } from '../../../database/decide/streams/decide.ts';
import { producersToForget } from '../../../database/decide/streams/producers.ts';
import { streamLimits } from '../../../database/schema/limits.ts';
import type { StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import { StreamTable } from '../../../database/table/table.ts';
import { type FailureReason, failureOf } from '../../../http/streams/answers.ts';
import { firstPiece } from '../../../http/streams/reader.ts';
import { slow } from '../../support/seeds.ts';
import { append, create, remove } from '../../support/streamWorld.ts';

const Bounds = suite('the bounds of streams');
const ifMissing = { keep: false };

/** Nothing is encoded, so one buffer can stand for a gigabyte. `write` returns 'done', or the error that the client gets. */
function aTable() {
  const table = new StreamTable();
  let at = 1;
  const write = (...requests: Step<StreamRequest>[]): string => {
    const steps = decide(table, requests, { at, now: 1, clock: 1, start: 0 }, { ...streamLimits, streams: 100_000 });
    table.apply(steps, at);
    for (const { messages } of steps) at += 1 + messages.length;
    const head = steps[0]?.head;
    if (head?.kind !== 'refused') return 'done';
    const { status, code, detail } = failureOf(head.reason as FailureReason, head.name);
    return `${status} ${code}: ${detail}`;
  };
  return { table, write };
}

Bounds('a write that would exceed a limit of 100,000 streams creates none', () => {
  const { table, write } = aTable();
  for (let i = 1; i < 100_000; i++) write(create(`${i}`));
  const tooMany = /^403 STREAM_LIMIT: .* limit of streams/;
  assert.match(write(...['1', 'a', 'b'].map((name) => append(name, { ifMissing }, 'x'))), tooMany);
  assert.equal([table.size, table.named('1')?.count], [99_999, 0]);
  assert.is(write(create('a')), 'done');
  assert.match(write(create('b')), tooMany);
  assert.equal([write(remove('a')), write(create('b'))], ['done', 'done']);
});

Bounds('a kept stream has 1 GiB, and a write that would exceed that changes no stream', () => {
  const { table, write } = aTable();
  write(create('kept', { keep: true }));
  const large = { ...append('kept'), messages: [Buffer.alloc(4 * 2 ** 20)] };
  for (let i = 0; i < 256; i++) assert.is(write(large), 'done');
  assert.match(
    write(append('other', { ifMissing }, 'x'), append('kept', {}, 'x')),
    /^403 STREAM_FULL: .* 1073741824 bytes/,
  );
  assert.equal([table.size, table.named('kept')?.bytes], [1, 2 ** 30]);
});

slow(Bounds)('a log has 100,000 producers, and one more makes the leader forget the longest silent', () => {
  const { table, write } = aTable();
  const produce = (i: number) => {
    const name = `${i % 200}`;
    write(append(name, { ifMissing, producer: { id: `${i}`, epoch: 0, sequence: 0 } }, 'x'));
    return producersToForget(table, table.named(name)?.id ?? 0, streamLimits);
  };
  for (let i = 0; i < 100_000; i++) assert.is(produce(i).length, 0);
  assert.equal(
    produce(100_000).map((operation) => operation.kind === 'forget' && operation.producer),
    Array.from({ length: 1_001 }, (_, i) => `${i}`),
  );
});

Bounds('a piece has 1 MiB, counting 64 bytes for each envelope, and at least one message', () => {
  const { table, write } = aTable();
  write(create('a'));
  const countOf = (...sizes: number[]): number =>
    firstPiece(
      sizes.map((size, offset) => ({ row: table.named('a')!, offset, value: Buffer.alloc(size), time: 1, count: 1 })),
    ).length;
  const half = 2 ** 19 - 64;
  assert.equal([countOf(half, half, 1), countOf(half, half + 1), countOf(2 ** 22, 1)], [2, 1, 1]);
});

Bounds.run();
