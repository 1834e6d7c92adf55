/** The streams of a table, by name and by id. They are sorted by name, so a prefix is a range. */

import type { Lamport } from '../../../protocol/epoch.ts';
import type { ReadonlySortedMap, Snapshot } from '../../collections/packedMap.ts';
import type { StoredState } from '../../schema/jobMetadata.ts';
import { streamSizes } from '../../schema/limits.ts';
import type { PackedJob } from '../../schema/packedJob.ts';
import type { Stream } from '../../schema/packing.ts';
import type { StreamId } from '../../schema/rows.ts';
import { type Sample, StoredStreams, type StreamsImage } from './storedStreams.ts';

/** The names from `low` up to but not including `high`. */
export interface NameRange {
  readonly low: string;
  readonly high: string;
}
/** This sorts after the rest of any name, because no name is long enough to hold it. */
const beyondAll = '\uffff'.repeat(128);
export const rangeBelow = (prefix: string): NameRange => ({ low: prefix, high: prefix + beyondAll });
/** The lowest text that comes after this one. */
export const nextAfter = (name: string): string => `${name}\0`;

/** The totals of a range, without its deleted streams. `count` includes truncated messages. */
export interface Totals {
  readonly streams: number;
  /** The streams that have messages for a new group, that is, after their finish (R86). */
  readonly withMessages: number;
  readonly count: number;
  readonly truncated: number;
  readonly bytes: number;
  /** The messages up to the finish of their streams. */
  readonly passed: number;
}

/** The reads that need only the order of the names. */
export class SortedStreams {
  readonly #byName: ReadonlySortedMap<string, Stream>;

  constructor(byName: ReadonlySortedMap<string, Stream>) {
    this.#byName = byName;
  }

  named(name: string): Stream | undefined {
    return this.#byName.get(name);
  }
  /** The map must not change while these are being read. */
  *within({ low, high }: NameRange): Iterable<Stream> {
    for (const stream of this.#byName.from(low)) {
      if (stream.row.name >= high) return;
      yield stream;
    }
  }
  /** One step of a sweep (R76): the first `count` streams, and the range that is left, if any. */
  step(range: NameRange, count: number): { readonly streams: Stream[]; readonly rest: NameRange | null } {
    const streams: Stream[] = [];
    for (const stream of this.within(range)) {
      if (streams.length === count) return { streams, rest: { low: stream.row.name, high: range.high } };
      streams.push(stream);
    }
    return { streams, rest: null };
  }
  totalsOf({ low, high }: NameRange): Totals {
    const sums = this.#byName.sum(low, high);
    const [, streams = 0, withMessages = 0, count = 0, truncated = 0, bytes = 0, passed = 0] = sums;
    return { streams, withMessages, count, truncated, bytes, passed };
  }
}

/**
 * The record of a job to which nothing has happened but a lease and an outcome. It has the usual settings, and no timer or producer.
 * Only a running one has a position. So much can be decided about it without its row.
 */
export type PlainJob = Pick<PackedJob, 'id' | 'prefix' | 'state' | 'time' | 'bytes' | 'tail' | 'keep'>;

export interface StreamMap extends SortedStreams {
  get(id: StreamId): Stream | undefined;
  /** This is much faster than `get`, but does not find every plain job. */
  plainJob(id: StreamId): PlainJob | undefined;
  add(stream: Stream, encoded?: Buffer): void;
  set(stream: Stream, encoded?: Buffer): void;
  /** Call this when a stream gets a timer or a producer. */
  markAsRare(stream: Stream): void;
  delete(stream: Stream): void;
}

/** The committed streams. Only this class knows in which form each of them is stored. */
export class PackedStreams extends SortedStreams implements StreamMap {
  readonly #stored: StoredStreams;

  constructor(stored = new StoredStreams(streamSizes)) {
    super(stored);
    this.#stored = stored;
  }

  has(id: StreamId): boolean {
    return this.#stored.hasId(id);
  }
  get(id: StreamId): Stream | undefined {
    return this.#stored.withId(id);
  }
  plainJob(id: StreamId): PlainJob | undefined {
    return this.#stored.packedJob(id);
  }
  /**
   * Whether the stream with this id still has a row, and has not been truncated up to this offset. `name` is its name or, for a job, its
   * queue's prefix. This builds no row for a packed job, and looks at no other queue.
   */
  hasMessage(name: string, id: StreamId, offset: Lamport): boolean {
    return offset > (this.#stored.cutOf(name, id) ?? offset);
  }
  /** How many messages of this stream have been truncated. It is 0 if the stream has no row. */
  truncatedCountOf(id: StreamId): number {
    return this.#stored.truncatedCountOf(id);
  }
  /** Whether there is a stream with exactly this encoding. */
  holds(encoded: Buffer): boolean {
    return this.#stored.holds(encoded);
  }
  /** The records of jobs in one state. It decodes no other stream. */
  inState({ low, high }: NameRange, state: StoredState): Iterable<Stream> {
    return this.#stored.inState(low, high, state);
  }
  /** Streams that stand for all of them, from at most `maxPages` pages of rows. With `isWeighed`, large ones are not missed. */
  sample(maxPages: number, isWeighed: boolean): Iterable<Sample> {
    return this.#stored.sample(maxPages, isWeighed);
  }
  /** The approximate size of all streams in their packed encoding. */
  get packedBytes(): number {
    return this.#stored.packedBytes;
  }

  add(stream: Stream, encoded?: Buffer): void {
    this.set(stream, encoded);
  }
  set(stream: Stream, encoded?: Buffer): void {
    if (encoded) this.#stored.setEncoded(stream, encoded);
    else this.#stored.set(stream);
  }
  markAsRare(stream: Stream): void {
    this.#stored.promote(stream);
  }
  delete(stream: Stream): void {
    this.#stored.remove(stream);
  }

  snapshot(): Snapshot<SortedStreams> {
    const { image, release } = this.#stored.snapshot();
    return { image: new SortedStreams(image), release };
  }
  image(): Snapshot<StreamsImage> {
    return this.#stored.image();
  }
  load(image: StreamsImage): void {
    this.#stored.load(image);
  }
}
