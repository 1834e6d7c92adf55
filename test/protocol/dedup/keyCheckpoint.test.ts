import { crc32 } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { streamSizes } from '../../../database/schema/limits.ts';
import { KeyAge } from '../../../protocol/dedup/keyAge.ts';
import { KeyCheckpoint, keyBytesWhenFull, keyedWrites } from '../../../protocol/dedup/keyCheckpoint.ts';
import {
  type CheckpointEntry,
  finderIn,
  type KeyedWrite,
  type LogPlace,
  shortHashBytes,
} from '../../../protocol/dedup/keyedWrites.ts';
import { KeyTable } from '../../../protocol/dedup/keyTable.ts';
import type { Index } from '../../../protocol/epoch.ts';
import { type Batch, batchHeaderBytes, decodeBatch, encodeBatch } from '../../../protocol/formats/batch.ts';
import { partsOfRun } from '../../../protocol/formats/write.ts';
import { aBatch, aRun, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { slow } from '../../support/seeds.ts';

const Told = suite('key checkpoints (R33)');

const memory = { volumes: 4, marks: 20, lastMs: 1000 };
const epoch = e(1, 1);
const nowhere: LogPlace = { index: 0, lamport: 0 };

/** A leader's log that is trimmed from time to time. */
class TrimmedLog {
  batches: Batch[] = [];
  /** The key table of a node that has seen the whole log. */
  readonly keys: KeyTable;
  readonly written = new Map<string, KeyedWrite>();
  start: Index = 1;
  isDiskFull = false;
  /** Whether a client writes with a key after each entry of a checkpoint. */
  isBusy = false;
  #last: Batch | undefined;

  constructor(size = memory) {
    this.keys = new KeyTable(size, [1, 2]);
  }

  append(keys: readonly (string | undefined)[]): void {
    const writes = keys.map((key, n) => aWrite({ n, ...(key !== undefined && { key }) }));
    this.#take(aBatch(this.#last ?? nothingBefore, epoch, writes));
  }
  /** Appends a run. Its messages must be deduplicated as if they had been written one by one. */
  appendRun(session: string, first: number, count: number): void {
    const before = this.#last ?? nothingBefore;
    const run = aRun(
      1,
      session,
      first,
      Array.from({ length: count }, (_, i) => `text ${i}`),
    );
    this.#take(aBatch(before, epoch, [run]));
    for (const [key, write] of keyedWrites(aBatch(before, epoch, partsOfRun(run))))
      this.written.set(key, { ...write, bodyHash: write.bodyHash.slice(0, shortHashBytes) });
  }
  tell(told: CheckpointEntry): void {
    const { end, endLamport, nextId } = this.#last as Batch;
    const header = { epoch, type: 'keys', baseIndex: end.index + 1, baseLamport: endLamport + 1, count: 1 } as const;
    const batch = decodeBatch(encodeBatch({ ...header, firstId: nextId }, [], told).bytes);
    if (batch === 'malformed') throw new Error('an entry that was just encoded is malformed');
    this.#take(batch);
  }
  /** Checkpoints the keys before `start`, and then trims those batches. */
  trim(start: Index, old = nowhere): void {
    const maxBytes = this.isDiskFull ? keyBytesWhenFull : undefined;
    const checkpoint = new KeyCheckpoint(this.keys, streamSizes.keyEntryBytes, old, maxBytes);
    const first = this.batches.find(({ baseIndex }) => baseIndex >= start) as Batch;
    const readTo = checkpoint.begin({ index: first.baseIndex - 1, lamport: first.baseLamport - 1 });
    for (const batch of this.batches) if (batch.baseIndex > readTo && batch.baseIndex < start) checkpoint.add(batch);
    checkpoint.finish();
    for (let told = checkpoint.next(); told; told = checkpoint.next()) {
      this.tell(told);
      if (this.isBusy) this.append([`${this.written.size} meanwhile`]);
    }
    this.tell(checkpoint.remembered(this.keys.remembered(epoch)));
    this.batches = this.batches.filter(({ baseIndex }) => baseIndex >= start);
    this.start = start;
  }
  trimAll(): void {
    this.append([undefined]);
    this.trim((this.#last as Batch).baseIndex);
  }
  #take(batch: Batch): void {
    this.#last = batch;
    this.batches.push(batch);
    this.keys.commit(batch);
    for (const [key, write] of keyedWrites(batch)) this.written.set(key, write);
  }

  /** The key table of a node that has only the trimmed log. */
  get learnt(): KeyTable {
    const keys = new KeyTable(this.keys.memory, [3, 4]);
    keys.beginAnew(this.start);
    for (const batch of this.batches) keys.commit(batch);
    return keys;
  }
  /** Looks up a key's write the way a leader does when a client retries. */
  recall(keys: KeyTable, key: string): KeyedWrite | undefined {
    const found = keys.find(key);
    const batch = this.batches.find(({ baseIndex }) => baseIndex === keys.placeOf(found));
    const all = batch?.told?.batches.map(({ writes }) => writes) ?? [keyedWrites(batch as Batch)];
    return all.map((writes) => finderIn(writes)(key)).find(Boolean);
  }
}

Told('a node that has only the trimmed log knows the same keys, with the same details', () => {
  for (let seed = 0; seed < 25; seed++) {
    const random = new SeededRandom(`told ${seed}`);
    const log = new TrimmedLog();
    for (let step = 0; step < 60; step++) {
      log.isBusy = random.chance(0.5);
      const session = `s${random.int(3)}-`;
      const from = random.int(300);
      const keys = Array.from({ length: 1 + random.int(6) }, (_, i) =>
        random.chance(0.2) ? undefined : random.chance(0.6) ? `${session}${step}${from + i}` : `é${step}.${i}`,
      );
      if (random.chance(0.2)) log.appendRun(`run ${step}`, from, 1 + random.int(12));
      log.append(keys);
      const most = log.batches.at(-1)?.baseIndex ?? 1;
      const starts = log.batches.map(({ baseIndex }) => baseIndex).filter((at) => at > log.start && at <= most);
      const start = starts[random.int(starts.length + 1)];
      const oldest = log.batches[random.int(log.batches.length)] as Batch;
      const old = random.chance(0.3) ? { index: oldest.endIndex, lamport: oldest.endLamport } : nowhere;
      if (start !== undefined && random.chance(0.2)) log.trim(start, old);
    }
    if (log.start === 1) continue;
    const { learnt, keys } = log;
    assert.equal(learnt.remembered(epoch), keys.remembered(epoch), `seed ${seed}`);
    assert.is(learnt.firstEpoch, epoch);
    for (const [key, write] of log.written) {
      assert.is(learnt.find(key), keys.find(key), `seed ${seed}: ${key}`);
      if (keys.find(key) === 0) continue;
      assert.equal(log.recall(learnt, key), write, `seed ${seed}: ${key}`);
      assert.equal(log.recall(keys, key), write, `seed ${seed}: ${key}`);
    }
  }
});

Told('each trim needs only one more entry than the last, even if clients write between the entries', () => {
  const log = new TrimmedLog({ ...memory, marks: 10_000 });
  log.isBusy = true;
  log.append(['first']);
  const counts = Array.from({ length: 8 }, () => {
    log.trimAll();
    return log.batches.filter(({ told }) => told?.batches.length).length;
  });
  assert.equal(counts, [1, 2, 3, 4, 5, 6, 7, 8]);
  for (const table of [log.keys, log.learnt])
    for (const [key, write] of log.written) assert.equal(log.recall(table, key), write);
});

Told('every node forgets old keys when their messages are trimmed', () => {
  const log = new TrimmedLog();
  for (const key of ['a', 'b', 'c', 'd']) log.append([key]);
  const age = new KeyAge(memory);
  age.note({ index: 2, lamport: 2 }, 0);
  age.note({ index: 4, lamport: 4 }, memory.lastMs / 2);
  assert.is(age.oldTo(memory.lastMs - 1).index, 0);
  log.trim(4, age.oldTo(memory.lastMs));
  for (const table of [log.keys, log.learnt]) {
    assert.equal(
      ['a', 'b', 'c', 'd'].map((key) => table.find(key) > 0),
      [false, false, true, true],
    );
    assert.ok(table.mayHaveForgotten(1) && !table.mayHaveForgotten(2));
  }
});

Told('a trim on full disks keeps all keys that fit, however many earlier trims have carried them', () => {
  const log = new TrimmedLog();
  const keys = Array.from({ length: 20 }, (_, i) => `${i}th`);
  for (const key of keys) {
    log.append([key]);
    log.isDiskFull = key === keys.at(-1);
    log.trimAll();
  }
  for (const table of [log.keys, log.learnt]) for (const key of keys) assert.ok(table.find(key) > 0, key);
});

slow(Told)('a trim on full disks drops the oldest keys if they do not all fit, even if it reads them last', () => {
  const log = new TrimmedLog({ ...memory, marks: 100_000 });
  const keyOf = (batch: number, i: number): string => `${batch} ${i}`.padEnd(120, '.');
  for (let batch = 0; batch < 36; batch++) log.append(Array.from({ length: 1000 }, (_, i) => keyOf(batch, i)));
  log.trim(18 * 1000 + 1);
  log.isDiskFull = true;
  log.trimAll();
  for (const table of [log.keys, log.learnt]) {
    assert.is(table.find(keyOf(0, 0)), 0);
    for (let batch = 18; batch < 36; batch++) assert.ok(table.find(keyOf(batch, 0)) > 0, `batch ${batch}`);
  }
});

Told('a write of a session takes less than forty bytes', () => {
  const log = new TrimmedLog();
  log.append(Array.from({ length: 100 }, (_, i) => `import-of-monday:${i + 100}`));
  log.append([undefined]);
  log.trim(101);
  const [, entry] = log.batches;
  assert.is(entry?.type, 'keys');
  assert.ok((entry?.bytes.length ?? 0) < 100 * 40, `${entry?.bytes.length}`);
});

Told('a truncated or extended entry is malformed', () => {
  const log = new TrimmedLog();
  log.append(['a', 'b']);
  log.append(['c']);
  log.trim(3);
  const entry = log.batches.find(({ type }) => type === 'keys') as Batch;
  const { bytes } = entry;
  const wrong = [bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.alloc(1)]), bytes.subarray(0, batchHeaderBytes)];
  for (const forged of wrong.map((view) => Buffer.from(view))) {
    forged.writeUInt32BE(forged.length, 0);
    forged.writeUInt32BE(crc32(forged.subarray(8)), 4);
    assert.is(decodeBatch(forged), 'malformed');
  }
});

Told.run();
