/**
 * Turns consecutive committed batches into those of a rewritten file. Each run of `streams` batches and compacted ones of one epoch
 * becomes a few compacted batches, and all others stay as they are. So every index keeps its epoch, and every message its id (R133).
 */
import { higherFloors, type KeyFloors } from '../../protocol/dedup/keyPolicy.ts';
import { type Batch, batchHeaderBytes, encodeCompactedBatch } from '../../protocol/formats/batch.ts';
import { type CompactedFacts, CompactedWriter, stemOf } from '../../protocol/formats/compactedBatch.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import { type Holdings, holdingsOf, type Judge, liveIn } from './judge.ts';

/** A batch counts its entries in 32 bits. */
const maxEntries = 2 ** 31 - 1;
/** The usual sizes of a step without its contents, and of a key's record without its stem. */
const usualBytes = { step: 6, key: 35 };

const isCompactable = ({ type }: Batch): boolean => type === 'streams' || type === 'compacted';

/** Takes only the stem of a session's keys to be repeated. */
function estimateBytes({ steps, keyRecords }: Holdings): number {
  let bytes = 0;
  for (const { contents } of steps) bytes += usualBytes.step + contents.length;
  for (const { writes } of keyRecords)
    for (const key of writes.keys()) bytes += usualBytes.key + (stemOf(key).endsWith(':') ? 0 : key.length);
  return bytes;
}

/** Estimates how much of a batch would stay. If a compacted batch would lose nothing, that is exactly its size. */
export function liveBytesOf(batch: Batch, judge: Judge): number {
  const { length } = batch.bytes;
  if (!isCompactable(batch)) return length;
  const all = holdingsOf(batch);
  const bytes = estimateBytes(liveIn(batch, judge, all));
  if (!batch.compacted) return Math.min(length, bytes);
  const allBytes = estimateBytes(all);
  return bytes >= allBytes ? length : Math.round((length * bytes) / allBytes);
}

/** A compacted batch that is still growing. */
class Draft {
  readonly #first: Batch;
  readonly #writer: CompactedWriter;
  #last: Batch;
  #facts: CompactedFacts | undefined;

  constructor(first: Batch) {
    this.#first = first;
    this.#last = first;
    this.#writer = new CompactedWriter(first);
  }

  get bytes(): number {
    return batchHeaderBytes + this.#writer.bytes;
  }
  /** Whether this draft could stand for the next batch too. */
  reaches({ epoch, firstId, baseLamport, endIndex }: Batch): boolean {
    const first = this.#first;
    const isInOrder = baseLamport > this.#last.endLamport;
    return epoch === first.epoch && firstId === first.firstId && isInOrder && endIndex - first.baseIndex < maxEntries;
  }

  add(batch: Batch, live: Holdings, { asOf, keys }: Judge): void {
    for (const step of live.steps) this.#writer.addStep(step);
    for (const record of live.keyRecords) this.#writer.addKeyRecord(record);
    const before = this.#facts;
    const raised = (floors: KeyFloors, other?: CompactedFacts | null): KeyFloors =>
      other ? higherFloors(floors, other.keyFloors) : floors;
    this.#last = batch;
    this.#facts = {
      endLamport: batch.endLamport,
      asOf: Math.max(asOf, batch.asOf, before?.asOf ?? 0),
      firstTime: before?.firstTime || live.firstTime,
      lastTime: Math.max(live.lastTime, before?.lastTime ?? 0),
      keyFloors: raised(raised(keys.floors, before), batch.compacted),
    };
  }

  finish(): Batch {
    const { epoch, baseIndex, baseLamport, firstId } = this.#first;
    const header = { epoch, baseIndex, baseLamport, firstId, count: this.#last.endIndex - baseIndex + 1 };
    return encodeCompactedBatch(header, this.#facts as CompactedFacts, this.#writer);
  }
}

export class Compaction {
  readonly #targetBytes: number;
  #draft: Draft | undefined;
  #nextIndex: number | undefined;
  #returnedBytes = 0;

  /** A new batch has about `targetBytes`. A much larger one stands for a single batch, and is no larger than that. */
  constructor(targetBytes: number) {
    this.#targetBytes = targetBytes;
  }

  /** The size of all new batches, including the one that is not finished yet. */
  get bytes(): number {
    return this.#returnedBytes + (this.#draft?.bytes ?? 0);
  }

  /** Takes the next batch, and returns the new ones that are finished. They share no memory with it. The judge may differ each time. */
  add(batch: Batch, judge: Judge): Batch[] {
    invariant((this.#nextIndex ?? batch.baseIndex) === batch.baseIndex, 'R133', 'a compaction has skipped entries');
    this.#nextIndex = batch.endIndex + 1;
    if (!isCompactable(batch)) return [...this.finish(), this.#counted(batch.copy())];
    const live = liveIn(batch, judge);
    const bytes = estimateBytes(live);
    const fits = this.#draft?.reaches(batch) && this.#draft.bytes + bytes <= this.#targetBytes;
    const finished = fits ? [] : this.finish();
    const draft = this.#draft ?? new Draft(batch);
    draft.add(batch, live, judge);
    this.#draft = draft;
    if (fits || draft.bytes <= this.#targetBytes) return finished;
    // A large batch must not grow, because it may just fit into a segment or a frame.
    this.#draft = undefined;
    const compacted = draft.finish();
    return [...finished, this.#counted(compacted.bytes.length < batch.bytes.length ? compacted : batch.copy())];
  }

  /** Returns the last batch, if there is one. */
  finish(): Batch[] {
    const draft = this.#draft;
    this.#draft = undefined;
    return draft ? [this.#counted(draft.finish())] : [];
  }

  #counted(batch: Batch): Batch {
    this.#returnedBytes += batch.bytes.length;
    return batch;
  }
}
