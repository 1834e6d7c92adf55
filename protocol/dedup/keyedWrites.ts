/**
 * The encoding of a key checkpoint, the body of a `keys` entry. It preserves what deduplication needs to know about keyed writes
 * whose messages are trimmed, and is stored after the new start of the log (R33).
 *
 *   has memory bool | if so: first epoch f64 | floor | volumes varint | each: marks varint, end   (places: index, lamport varint)
 *   | batches varint | each: base index varint | writes varint | each: bytes shared with the previous key varint, rest text
 *   | hash of the body | first id, first Lamport time, messages varint | same as previous write bool | if not: origin u16,
 *   seen varint, physical seconds f64
 *
 * A run has 255 in place of the shared byte count, the run in place of the rest of the key, and a short hash of each message.
 *
 * Base indexes, ids and Lamport times are delta-encoded. A write of a session takes about twenty bytes plus its hash, and a
 * message of a run takes eight.
 *
 * A batch is checkpointed completely or not at all, so it leaves the same marks in every key table (keyTable.ts).
 */

import type { Index, Lamport, NodeId } from '../epoch.ts';
import { type ByteReader, ByteWriter } from '../formats/bytes.ts';
import { integer, list, nullable, struct, type ValueOf, varint } from '../formats/layouts.ts';
import {
  bodyHashBytes,
  indexIn,
  type KeyRun,
  type Keys,
  keyIn,
  maxKeyBytes,
  readRun,
  spanOf,
  spansOf,
  writeRun,
} from './keys.ts';

/** A short hash is this prefix of the full body hash. */
export const shortHashBytes = 8;
const runMark = 255;

export interface KeyedWrite {
  readonly firstId: number;
  readonly firstLamport: Lamport;
  readonly count: number;
  /** A string, so that it keeps no larger buffer alive. For a run, the concatenated short hashes of its messages. */
  readonly bodyHash: string;
  readonly origin: NodeId;
  readonly seen: number;
  readonly physicalSeconds: number;
  readonly run?: KeyRun;
}
/** Writes by key, in log order. A run is listed under its first key. */
export type KeyedWrites = ReadonlyMap<string, KeyedWrite>;

export const keysOf = (writes: KeyedWrites): readonly Keys[] => [...writes].map(([key, { run }]) => run ?? key);

/** Returns a function that looks up the write for a key. A key within a run yields a write of that single message. */
export function finderIn(writes: KeyedWrites): (key: string) => KeyedWrite | undefined {
  const runs = new Map<string, KeyedWrite[]>();
  for (const write of writes.values()) {
    for (const { stem } of write.run ? spansOf(write.run) : []) runs.set(stem, [...(runs.get(stem) ?? []), write]);
  }
  return (key) => {
    const single = writes.get(key);
    if (single && !single.run) return single;
    const whole = runs.get(spanOf(key).stem)?.findLast(({ run }) => run && indexIn(run, key) >= 0);
    if (!whole?.run) return undefined;
    const { run, firstId, firstLamport, origin, seen, physicalSeconds } = whole;
    const i = indexIn(run, key);
    const bodyHash = whole.bodyHash.slice(i * shortHashBytes, (i + 1) * shortHashBytes);
    return { firstId: firstId + i, firstLamport: firstLamport + i, count: 1, bodyHash, origin, seen, physicalSeconds };
  };
}

export interface CheckpointedBatch {
  readonly baseIndex: Index;
  readonly writes: KeyedWrites;
}
export const logPlace = struct({ index: varint, lamport: varint });
export type LogPlace = ValueOf<typeof logPlace>;

const maxVolumes = 1000;

/** The key table's state as of this entry, for nodes that do not have the earlier entries. */
const keysMemory = struct({
  /** The epoch of the log's very first entry, which is part of the `Log-Id`. */
  firstEpoch: integer,
  /** See keyTable.ts. */
  floor: logPlace,
  volumes: list(struct({ count: varint, end: logPlace }), maxVolumes),
});
export type KeysMemory = ValueOf<typeof keysMemory>;

export interface CheckpointEntry {
  /** Set only in the checkpoint's last entry, just before the start of the log moves. */
  readonly memory: KeysMemory | null;
  /** In log order. */
  readonly batches: readonly CheckpointedBatch[];
}

export const hasRuns = ({ batches }: CheckpointEntry): boolean =>
  batches.some(({ writes }) => [...writes.values()].some(({ run }) => run));

function sharedBytes(a: Buffer, b: Buffer): number {
  const most = Math.min(a.length, b.length);
  let shared = 0;
  while (shared < most && a[shared] === b[shared]) shared++;
  return shared;
}

const nothingBefore = { firstId: 0, firstLamport: 0, count: 0, bodyHash: '', origin: 0, seen: -1, physicalSeconds: 0 };

export function encodeCheckpointEntry({ memory, batches }: CheckpointEntry): Buffer {
  const out = new ByteWriter(4096);
  nullable(keysMemory).write(out, memory);
  out.varint(batches.length);
  let begin = 0;
  let before: KeyedWrite = nothingBefore;
  let keyBefore: Buffer = Buffer.alloc(0);
  for (const { baseIndex, writes } of batches) {
    out.varint(baseIndex - begin).varint(writes.size);
    begin = baseIndex;
    for (const [text, write] of writes) {
      const key = Buffer.from(text, 'utf8');
      const shared = sharedBytes(keyBefore, key);
      const { firstId, firstLamport, count, origin, seen, physicalSeconds } = write;
      if (write.run) writeRun(out.varint(runMark), write.run);
      else out.varint(shared).bytes(key.subarray(shared));
      out.raw(Buffer.from(write.bodyHash, 'latin1'));
      out.varint(firstId - before.firstId).varint(firstLamport - before.firstLamport);
      out.varint(count);
      const isSame = origin === before.origin && seen === before.seen && physicalSeconds === before.physicalSeconds;
      out.bool(isSame);
      if (!isSame) out.u16(origin).varint(seen).f64(physicalSeconds);
      before = write;
      keyBefore = key;
    }
  }
  return out.finish();
}

/** Check `from.ok` for errors. */
export function readCheckpointEntry(from: ByteReader): CheckpointEntry {
  const memory = nullable(keysMemory).read(from);
  const batches: CheckpointedBatch[] = [];
  let begin = 0;
  let before: KeyedWrite = nothingBefore;
  let keyBefore: Buffer = Buffer.alloc(0);
  for (let left = from.varint(); left > 0 && from.ok; left--) {
    begin += from.varint();
    const writes = new Map<string, KeyedWrite>();
    for (let more = from.varint(); more > 0 && from.ok; more--) {
      const shared = from.varint();
      const run = shared === runMark ? readRun(from) : undefined;
      if (!run && shared > keyBefore.length) from.fail();
      const key = run
        ? Buffer.from(keyIn(run, 0))
        : Buffer.concat([keyBefore.subarray(0, shared), from.bytes(maxKeyBytes)]);
      const bodyHash = from.raw(run ? run.count * shortHashBytes : bodyHashBytes).toString('latin1');
      const firstId = before.firstId + from.varint();
      const firstLamport = before.firstLamport + from.varint();
      const count = from.varint();
      if (run && run.count !== count) from.fail();
      const { origin, seen, physicalSeconds } = from.bool()
        ? before
        : { origin: from.u16(), seen: from.varint(), physicalSeconds: from.finite() };
      before = { firstId, firstLamport, count, bodyHash, origin, seen, physicalSeconds, ...(run && { run }) };
      keyBefore = key;
      writes.set(key.toString('utf8'), before);
    }
    if (writes.size === 0) from.fail();
    batches.push({ baseIndex: begin, writes });
  }
  return { memory, batches };
}
