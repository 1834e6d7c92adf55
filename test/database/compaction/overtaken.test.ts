/** Reads that begin before a deletion, a truncation or a new copy, and reach the disk after compaction (R144). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { GrantedLease } from '../../../http/groups/leases.ts';
import { PrefixReader } from '../../../http/streams/prefixReader.ts';
import { SkippingReader, StreamReader } from '../../../http/streams/reader.ts';
import { messagesBefore } from '../../../http/streams/scrollback.ts';
import { append, create, putGroup, remove, toGroup } from '../../support/streamWorld.ts';
import { linesOf, readAll } from './reads.ts';
import { TwoLogs } from './twoLogs.ts';

const Overtaken = suite('a read that compaction overtakes');

/** The kept stream `s/a`, whose messages A, B and C have the offsets 2, 4 and 6. They share a file, but no batch. */
function aStream() {
  const logs = new TwoLogs();
  for (const text of 'ABC') {
    logs.decide([append('s/a', { ifMissing: { keep: true } }, text)]);
    logs.commit({ beginsFile: false });
  }
  const { compacted, view } = logs;
  const overtake = (change: () => void): void => {
    compacted.overtake = () => {
      change();
      logs.compact();
    };
  };
  /** A was judged before this truncation, and B after it. */
  const leaveHole = (): void => {
    const [a, ...rest] = compacted.batches;
    logs.truncate('s/a', 4, 2);
    compacted.replace(0, 1, rest);
    logs.compact(0, 1);
    compacted.replace(0, 1, [a!, ...compacted.files[0]!.batches]);
  };
  return { logs, compacted, streams: compacted.streams, view, row: logs.row('s/a'), overtake, leaveHole };
}
const textsOf = (lines: readonly string[]): string => lines.map((line) => line.split(' ').at(-1)).join();
const backwards = async (found: ReturnType<typeof messagesBefore>): Promise<string> => textsOf(linesOf(await found));

Overtaken('is told of the deletion, even if the name has been used again', async () => {
  for (const isBackwards of [false, true]) {
    const { logs, streams, view, row, overtake } = aStream();
    overtake(() => {
      logs.write(remove('s/a'));
      logs.write(create('s/a', {}, 'new'));
    });
    const found = isBackwards
      ? messagesBefore(streams, view, row, 7, 3)
      : new StreamReader(streams, view, row, 0).next();
    assert.equal(linesOf(await found), ['STREAM_NOT_FOUND']);
  }
});

Overtaken('never passes over a hole in silence', async () => {
  const { compacted, streams, view, row, leaveHole } = aStream();
  compacted.overtake = leaveHole;
  assert.is(textsOf(await readAll(new StreamReader(streams, view, row, 0))), 'A,OFFSET_GONE');
  assert.is(textsOf(await readAll(new SkippingReader(streams, view, row, 0))), 'A,C');
  assert.is(await backwards(messagesBefore(streams, view, row, 7, 3)), 'C');
  assert.is(await backwards(messagesBefore(streams, view, row, 6, 1)), 'OFFSET_GONE');
});

Overtaken('of dead letters ends if their stream is deleted', async () => {
  const { logs, streams, view, row, overtake } = aStream();
  overtake(() => logs.write(remove('s/a')));
  assert.equal(await readAll(new SkippingReader(streams, view, row, 0)), []);
});

Overtaken('finds the new copy before the start has moved', async () => {
  for (const isBackwards of [false, true]) {
    const { logs, streams, view, overtake } = aStream();
    logs.copyFor(logs.at);
    const row = logs.row('s/a');
    overtake(() => logs.copyFor(logs.at));
    const found = isBackwards
      ? messagesBefore(streams, view, row, 7, 3)
      : new StreamReader(streams, view, row, 0).next();
    assert.is(textsOf(linesOf(await found)), 'A,B,C');
  }
});

Overtaken('of a prefix is not refused for the trimmed messages of a stream that is gone', async () => {
  const { logs, streams, overtake } = aStream();
  logs.write(create('s/b', {}, 'D'));
  logs.start = { index: 5, lamport: 5 };
  overtake(() => logs.write(remove('s/a')));
  assert.is(textsOf(await readAll(new PrefixReader(streams, logs.view, 's/', 0))), 'D');
});

Overtaken('of a lease finds its stream deleted, or its messages lost', () => {
  const outcomeAfter = (change: (logs: TwoLogs) => void): unknown => {
    const { logs, compacted, streams, row, overtake } = aStream();
    logs.write(putGroup('g', 's/*'));
    const group = logs.table.groups.named('g')!;
    logs.write(toGroup({ kind: 'claim', group: group.row.id, worker: 'w', max: 3 }));
    overtake(() => change(logs));
    const reading = new GrantedLease(group.row, row, group.positionIn(row.id)).read(streams);
    let step = reading.next();
    while (!step.done) step = reading.next(compacted.read(step.value));
    return step.value;
  };
  assert.is(
    outcomeAfter((logs) => logs.write(remove('s/a'))),
    null,
  );
  assert.equal(
    outcomeAfter((logs) => logs.truncate('s/a', 4, 2)),
    { kind: 'lost', upTo: { offset: 4, count: 2 } },
  );
});

Overtaken.run();
