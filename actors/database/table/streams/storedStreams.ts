/**
 * The committed streams in their two forms: the records of plain jobs as slots (R96), and all others as rows.
 *
 * A new stream becomes a slot if it can. A slot that no longer fits is *promoted* to a row, and a row stays a row.
 *
 * Invariant: each stream is in exactly one of the two places.
 */

import { invariant } from '../../../protocol/logicalLog.ts';
import type { PageImage, ReadonlySortedMap, Snapshot } from '../../collections/packedMap.ts';
import type { StoredState } from '../../schema/jobMetadata.ts';
import type { StreamSizes } from '../../schema/limits.ts';
import { type PackedJob, packedJobOf, packedStates, type SlotStore, streamOf } from '../../schema/packedJob.ts';
import { encodedOf, type Stream, sumOfBytes, sumOfState, textAt } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { PackedJobs } from '../packed/packedJobs.ts';
import type { PackedQueueImage } from '../packed/packedQueue.ts';
import { CachedRows } from './cachedRows.ts';

export interface StreamsImage {
  readonly pages: readonly PageImage[];
  readonly slots: readonly PackedQueueImage[];
}

/** A stream that stands for `factor` streams, and its packed size. */
export interface Sample {
  readonly value: Stream;
  readonly bytes: number;
  readonly factor: number;
}

class BothForms<Rows extends ReadonlySortedMap<string, Stream>> implements ReadonlySortedMap<string, Stream> {
  protected readonly rows: Rows;
  readonly slots: PackedJobs;

  constructor(rows: Rows, slots: PackedJobs) {
    this.rows = rows;
    this.slots = slots;
  }

  get(name: string): Stream | undefined {
    return this.slots.queueOf(name)?.named(name) ?? this.rows.get(name);
  }
  from(name: string): Iterable<Stream> {
    return this.slots.among(this.rows.from(name), name);
  }
  sum(low: string, high: string): number[] {
    const sums = this.rows.sum(low, high);
    for (const queue of this.slots.queues) queue.addTo(sums, low, high);
    return sums;
  }
}

export class StoredStreams extends BothForms<CachedRows> implements SlotStore {
  constructor(sizes: StreamSizes) {
    super(new CachedRows(sizes.cachedRows), new PackedJobs(sizes));
  }

  hasId(id: StreamId): boolean {
    return this.rows.hasId(id) || this.slots.queueWith(id) !== undefined;
  }
  withId(id: StreamId): Stream | undefined {
    return this.slots.queues[0]?.get(id) ?? this.rows.withId(id) ?? this.slots.queueWith(id)?.get(id);
  }
  holds(encoded: Buffer): boolean {
    const name = textAt(encoded, 0);
    const slot = this.slots.queueOf(name)?.named(name);
    return slot ? encoded.equals(encodedOf(slot)) : this.rows.pages.holds(encoded);
  }

  *inState(low: string, high: string, state: StoredState): Iterable<Stream> {
    const rows = this.rows.pages.weighing(low, high, sumOfState(state));
    const slotState = packedStates.find((each) => each === state);
    for (const stream of slotState ? this.slots.among(rows, low, slotState) : rows) {
      if (stream.row.name >= high) return;
      yield stream;
    }
  }
  *sample(maxPages: number, isWeighed: boolean): Iterable<Sample> {
    yield* this.rows.pages.sample(maxPages, isWeighed ? sumOfBytes : 0);
    for (const { average, packedBytes, size } of this.slots.queues)
      yield { value: average, bytes: packedBytes / size, factor: size };
  }
  get packedBytes(): number {
    return this.slots.queues.reduce((sum, queue) => sum + queue.packedBytes, this.rows.pages.bytes);
  }

  set(stream: Stream): void {
    const slot = this.slots.packedJobOf(stream);
    if (slot ? !this.#replace(slot, stream) : this.rows.hasId(stream.row.id) || !this.slots.addStream(stream))
      this.rows.set(stream);
  }
  /** The streams of a checkpoint come in the order of their names, and slots can only be added in that of their ids. */
  setEncoded(stream: Stream, encoded: Buffer): void {
    const slot = this.slots.packedJobOf(stream);
    if (!slot || !this.#replace(slot, stream)) this.rows.setEncoded(stream, encoded);
  }
  /** If the stream no longer fits, this removes its slot instead, and returns false. */
  #replace(slot: PackedJob, stream: Stream): boolean {
    const after = packedJobOf(slot.prefix, stream);
    if (after && this.slots.put(slot, after)) return true;
    this.slots.remove(slot);
    return false;
  }
  promote(stream: Stream): void {
    const slot = this.slots.packedJobOf(stream);
    if (!slot) return;
    this.slots.remove(slot);
    this.rows.set(stream);
  }
  remove(stream: Stream): void {
    const slot = this.slots.packedJobOf(stream);
    if (slot) this.slots.remove(slot);
    else this.rows.delete(stream.row.name);
  }

  slot(id: StreamId): PackedJob | undefined {
    const { queues } = this.slots;
    const slot = queues[0]?.slot(id);
    return slot || queues.length < 2 || this.rows.hasId(id) ? slot : this.slots.queueWith(id)?.slot(id);
  }
  addSlot(key: string, slot: PackedJob): boolean {
    return this.slots.add(key, slot);
  }
  putSlot(before: PackedJob, after: PackedJob): boolean {
    return this.slots.put(before, after);
  }
  removeSlot(slot: PackedJob): void {
    this.slots.remove(slot);
  }

  check(): void {
    this.rows.check();
    this.slots.check();
    for (const queue of this.slots.queues)
      for (const stream of queue.from('')) {
        const { id, name } = stream.row;
        invariant(!this.rows.hasId(id) && !this.rows.has(name), 'R96', 'a stream is both a packed job and a row');
        const repacked = packedJobOf(queue.prefix, stream);
        const isSame = !!repacked && encodedOf(streamOf(name, repacked)).equals(encodedOf(stream));
        invariant(isSame, 'R96', "a job's stream changes when it is packed and built again");
      }
  }

  snapshot(): Snapshot<ReadonlySortedMap<string, Stream>> {
    const rows = this.rows.pages.snapshot();
    const slots = this.slots.snapshot();
    const release = (): void => {
      rows.release();
      slots.release();
    };
    return { image: new BothForms(rows, slots), release };
  }
  image(): Snapshot<StreamsImage> {
    const rows = this.rows.pages.snapshot();
    return { image: { pages: rows.pages, slots: this.slots.image() }, release: () => rows.release() };
  }
  load({ pages, slots }: StreamsImage): void {
    this.rows.load(pages);
    this.slots.load(slots);
  }
}
