import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { needsCopy, StreamCopy } from '../../../database/decide/streams/streamCopy.ts';
import { rangeFor, type StreamRange } from '../../../database/reading/reading.ts';
import { decodeChunks, type StreamChunk } from '../../../database/schema/chunks.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { create, StreamWorld } from '../../support/streamWorld.ts';

const Copies = suite('the copy of a kept stream');
const partBytes = 16 * 1024;

/** A log with one stream, which really loses what lies before its start. */
class Log {
  row;
  start = 1;
  end = 100;
  readonly chunks: StreamChunk[] = [];
  readonly #parts = new Map<number, Buffer>();

  constructor() {
    const world = new StreamWorld();
    world.write(create('a', { keep: true }));
    this.row = world.table.named('a')!;
  }

  append(bytes: number): void {
    const { row, end: at } = this;
    this.chunks.push({ at, previous: row.tail, earlier: row.count, messages: [Buffer.alloc(bytes)], time: 1 });
    this.row = { ...row, first: row.first || at + 1, tail: at + 1, count: row.count + 1 };
    this.end += 2;
  }

  #read({ id, after }: StreamRange): StreamChunk[] {
    if (id === this.row.id) return this.chunks.filter(({ at }) => at >= Math.max(after, this.start)).slice(0, 5);
    assert.ok(id >= this.start, 'a part has been trimmed');
    return decodeChunks(this.#parts.get(id)!) as StreamChunk[];
  }
  get offsets(): number[] {
    const offsets: number[] = [];
    for (let after = 0; after < this.row.tail; after = offsets.at(-1)!) {
      const chunks = this.#read(rangeFor(this.row, after, this.start, 1));
      assert.ok(chunks.length > 0, 'the last messages are lost');
      offsets.push(...chunks.map(({ at }) => at + 1));
    }
    return offsets;
  }

  /** Returns the size of the copies. After `maxWrites`, the leader crashes, and the start stays where it is. */
  trim(start: number, fillBytes = partBytes, maxWrites = Infinity): number {
    const copy = new StreamCopy(this.row, { start, commit: this.end - 1, partBytes, fillBytes });
    while (!copy.isDone) copy.take(this.#read(copy.rangeIn(this.start)));
    const writes = needsCopy(this.row, start) ? copy.writes : [];
    for (const { head, messages } of writes.slice(0, maxWrites)) {
      const operation = head({ at: this.end });
      if (operation.kind === 'copied') this.row = { ...this.row, copy: operation.copy };
      else this.#parts.set(this.end, messages[0]!);
      this.end += 2;
    }
    if (writes.length <= maxWrites) this.start = start;
    return writes.reduce((sum, { bytes }) => sum + bytes, 0);
  }
}

function aLongStream(): Log {
  const log = new Log();
  for (let i = 0; i < 500; i++) log.append(1000);
  return log;
}

Copies('has every message once and in order, after any series of trims and crashes', () => {
  for (let seed = 1; seed <= 30; seed++) {
    const random = new SeededRandom(seed);
    const below = (limit: number): number => random.int(limit);
    const log = new Log();
    log.trim(100);
    log.append(1);
    for (let round = 0; round < 40; round++) {
      for (let left = below(8); left > 0; left--) log.append(below(2 ** below(16)));
      log.trim(log.start + 2 * below((log.end - log.start) / 2 + 1), below(partBytes), below(3) ? Infinity : below(12));
      assert.equal(
        log.offsets,
        log.chunks.map(({ at }) => at + 1),
        `seed ${seed}`,
      );
    }
  }
});

Copies('takes only what the start passes, and enough to fill a part', () => {
  const log = aLongStream();
  assert.ok(log.trim(log.chunks[50]!.at) < 51_000 + partBytes);
});

Copies('is not written again after a crash', () => {
  const log = aLongStream();
  const start = log.end;
  const whole = log.trim(start, partBytes, 30);
  assert.ok(log.trim(start) < whole / 2);
});

Copies('does not get another part with each trim', () => {
  const log = new Log();
  for (let i = 0; i < 100; i++) {
    log.append(10);
    log.trim(Math.max(log.start, log.end - 2 * (i % 3)));
  }
  assert.ok(log.row.copy!.parts.length <= 2);
});

Copies.run();
