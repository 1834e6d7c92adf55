/**
 * The committed streams in their two forms: the records of plain jobs as packed jobs (R96), and all others as rows.
 *
 * A new stream is packed if it can be. A packed job that no longer fits is *promoted* to a row, and a row stays a row.
 *
 * Invariant: each stream is in exactly one of the two places.
 */

import type { Lamport } from '../../../protocol/epoch.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import type { PageImage, ReadonlySortedMap, Snapshot } from '../../collections/packedMap.ts';
import type { StoredState } from '../../schema/jobMetadata.ts';
import type { StreamSizes } from '../../schema/limits.ts';
import { type PackedJob, type PackedJobStore, packedJobOf, packedStates, streamOf } from '../../schema/packedJob.ts';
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
  readonly jobs: PackedJobs;

  constructor(rows: Rows, jobs: PackedJobs) {
    this.rows = rows;
    this.jobs = jobs;
  }

  get(name: string): Stream | undefined {
    return this.jobs.queueOf(name)?.named(name) ?? this.rows.get(name);
  }
  from(name: string): Iterable<Stream> {
    return this.jobs.among(this.rows.from(name), name);
  }
  sum(low: string, high: string): number[] {
    const sums = this.rows.sum(low, high);
    for (const queue of this.jobs.queues) queue.addTo(sums, low, high);
    return sums;
  }
}

export class StoredStreams extends BothForms<CachedRows> implements PackedJobStore {
  constructor(sizes: StreamSizes) {
    super(new CachedRows(sizes.cachedRows), new PackedJobs(sizes));
  }

  hasId(id: StreamId): boolean {
    return this.rows.hasId(id) || this.jobs.queueWith(id) !== undefined;
  }
  withId(id: StreamId): Stream | undefined {
    return this.jobs.queues[0]?.get(id) ?? this.rows.withId(id) ?? this.jobs.queueWith(id)?.get(id);
  }
  /** A packed job is never truncated. */
  cutOf(name: string, id: StreamId): Lamport | undefined {
    return this.jobs.queueOf(name)?.has(id) ? 0 : this.rows.withId(id)?.row.cut.offset;
  }
  truncatedCountOf(id: StreamId): number {
    return this.rows.withId(id)?.row.cut.count ?? 0;
  }
  holds(encoded: Buffer): boolean {
    const name = textAt(encoded, 0);
    const packed = this.jobs.queueOf(name)?.named(name);
    return packed ? encoded.equals(encodedOf(packed)) : this.rows.pages.holds(encoded);
  }

  *inState(low: string, high: string, state: StoredState): Iterable<Stream> {
    const rows = this.rows.pages.weighing(low, high, sumOfState(state));
    const packedState = packedStates.find((each) => each === state);
    for (const stream of packedState ? this.jobs.among(rows, low, packedState) : rows) {
      if (stream.row.name >= high) return;
      yield stream;
    }
  }
  *sample(maxPages: number, isWeighed: boolean): Iterable<Sample> {
    yield* this.rows.pages.sample(maxPages, isWeighed ? sumOfBytes : 0);
    for (const { average, packedBytes, size } of this.jobs.queues)
      yield { value: average, bytes: packedBytes / size, factor: size };
  }
  get packedBytes(): number {
    return this.jobs.queues.reduce((sum, queue) => sum + queue.packedBytes, this.rows.pages.bytes);
  }

  set(stream: Stream): void {
    const packed = this.jobs.packedJobOf(stream);
    if (packed ? !this.#replace(packed, stream) : this.rows.hasId(stream.row.id) || !this.jobs.addStream(stream))
      this.rows.set(stream);
  }
  /** The streams of a checkpoint come in the order of their names, and packed jobs can only be added in that of their ids. */
  setEncoded(stream: Stream, encoded: Buffer): void {
    const packed = this.jobs.packedJobOf(stream);
    if (!packed || !this.#replace(packed, stream)) this.rows.setEncoded(stream, encoded);
  }
  /** If the stream no longer fits, this removes its packed job instead, and returns false. */
  #replace(packed: PackedJob, stream: Stream): boolean {
    const after = packedJobOf(packed.prefix, stream);
    if (after && this.jobs.put(packed, after)) return true;
    this.jobs.remove(packed);
    return false;
  }
  promote(stream: Stream): void {
    const packed = this.jobs.packedJobOf(stream);
    if (!packed) return;
    this.jobs.remove(packed);
    this.rows.set(stream);
  }
  remove(stream: Stream): void {
    const packed = this.jobs.packedJobOf(stream);
    if (packed) this.jobs.remove(packed);
    else this.rows.delete(stream.row.name);
  }

  packedJob(id: StreamId): PackedJob | undefined {
    const { queues } = this.jobs;
    const packed = queues[0]?.packedJob(id);
    return packed || queues.length < 2 || this.rows.hasId(id) ? packed : this.jobs.queueWith(id)?.packedJob(id);
  }
  addPacked(key: string, packed: PackedJob): boolean {
    return this.jobs.add(key, packed);
  }
  putPacked(before: PackedJob, after: PackedJob): boolean {
    return this.jobs.put(before, after);
  }
  removePacked(packed: PackedJob): void {
    this.jobs.remove(packed);
  }

  check(): void {
    this.rows.check();
    this.jobs.check();
    for (const queue of this.jobs.queues)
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
    const jobs = this.jobs.snapshot();
    const release = (): void => {
      rows.release();
      jobs.release();
    };
    return { image: new BothForms(rows, jobs), release };
  }
  image(): Snapshot<StreamsImage> {
    const rows = this.rows.pages.snapshot();
    return { image: { pages: rows.pages, slots: this.jobs.image() }, release: () => rows.release() };
  }
  load({ pages, slots }: StreamsImage): void {
    this.rows.load(pages);
    this.jobs.load(slots);
  }
}
