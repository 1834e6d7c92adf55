/**
 * The finished jobs that have outlasted their queue's default count, because their callers chose their ids (R103). They stay for their
 * time limit, unless the cluster needs their space. Then the oldest go first.
 *
 * There can be millions, so the leader holds only their stream ids, in about 20 bytes each. A new leader finds them again in its sweep.
 */
import { PackedMap, type Packing } from '../../collections/packedMap.ts';
import type { QueueSettings } from '../../schema/jobMetadata.ts';
import type { StreamLimits } from '../../schema/limits.ts';
import type { StreamId } from '../../schema/rows.ts';
import type { StreamTable } from '../../table/table.ts';

const maxSpared = 5_000_000;
/** Spared jobs never take the last part of the limit on streams, so that a burst of new jobs finds space at once. */
const shareOfStreams = 0.95;

const idAt = (bytes: Buffer, at: number): StreamId => bytes.readDoubleLE(at);
const idPacking: Packing<StreamId, StreamId> = {
  keyOf: (id) => id,
  keyAt: idAt,
  compareAt: (id, bytes, at) => id - idAt(bytes, at),
  write: (out, id) => void out.f64(id),
  read: (from) => from.f64(),
};

/** What the leader knows about its cluster. */
export interface SparingConditions {
  readonly limits: StreamLimits;
  isEnabled(): boolean;
  isShortOfDisk(): boolean;
}

export class SparedJobs {
  readonly #table: StreamTable;
  readonly #conditions: SparingConditions;
  readonly #ids = new PackedMap(idPacking);
  #size = 0;

  constructor(table: StreamTable, conditions: SparingConditions) {
    this.#table = table;
    this.#conditions = conditions;
  }

  get defaultCount(): number {
    return this.#conditions.limits.defaultCount;
  }
  /** Whether a job with its caller's id outlasts this count of its queue. */
  outlasts(queue: QueueSettings | undefined, count: number | null | undefined): boolean {
    return count === this.defaultCount && !!queue && !queue.hasSetCount && this.#conditions.isEnabled();
  }

  has(id: StreamId): boolean {
    return this.#size > 0 && this.#ids.get(id) !== undefined;
  }
  add(id: StreamId): void {
    if (!this.has(id)) this.#size++;
    this.#ids.set(id);
  }
  forget(id: StreamId): void {
    if (!this.has(id)) return;
    this.#ids.delete(id);
    this.#size--;
  }

  /** How many must go now. */
  get excess(): number {
    if (this.#size === 0 || this.#conditions.isShortOfDisk()) return this.#size;
    const beyondStreams = this.#table.size - Math.floor(shareOfStreams * this.#conditions.limits.streams);
    return Math.min(this.#size, Math.max(0, beyondStreams, this.#size - maxSpared));
  }
  takeOldest(count: number): StreamId[] {
    const ids = count > 0 ? Iterator.from(this.#ids.from(0)).take(count).toArray() : [];
    for (const id of ids) this.forget(id);
    return ids;
  }
}
