/** The streams of a table, by name and by id. They are sorted by name, so a prefix is a range. */
import type { Lamport } from '../epoch.ts';
import { Changes, Overlay } from '../overlay.ts';
import type { SortedMap } from '../packedMap.ts';
import { CachedRows } from './cachedRows.ts';
import { streamSizes } from './limits.ts';
import { type Stream, streamPacking } from './packing.ts';
import type { StreamId } from './rows.ts';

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
export class SortedStreams<Rows extends SortedMap<string, Stream> = SortedMap<string, Stream>> {
  readonly byName: Rows;

  constructor(byName: Rows) {
    this.byName = byName;
  }

  named(name: string): Stream | undefined {
    return this.byName.get(name);
  }
  /** The map must not change while these are being read. */
  *within({ low, high }: NameRange): Iterable<Stream> {
    for (const stream of this.byName.from(low)) {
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
    const [, streams = 0, withMessages = 0, count = 0, truncated = 0, bytes = 0, passed = 0] = this.byName.sum(
      low,
      high,
    );
    return { streams, withMessages, count, truncated, bytes, passed };
  }
}

export interface StreamMap extends SortedStreams {
  get(id: StreamId): Stream | undefined;
  set(stream: Stream, encoded?: Buffer): void;
  delete(stream: Stream): void;
}

/** The committed streams. */
export class PackedStreams extends SortedStreams<CachedRows> implements StreamMap {
  constructor(cachedRows = streamSizes.cachedRows) {
    super(new CachedRows(cachedRows));
  }

  has(id: StreamId): boolean {
    return this.byName.hasId(id);
  }
  get(id: StreamId): Stream | undefined {
    return this.byName.withId(id);
  }
  set(stream: Stream, encoded?: Buffer): void {
    if (encoded) this.byName.setEncoded(stream, encoded);
    else this.byName.set(stream);
  }
  delete({ row }: Stream): void {
    this.byName.delete(row.name);
  }
}

/** The committed streams with the leader's uncommitted changes on top. */
export class DraftStreams extends SortedStreams<Overlay<Stream>> implements StreamMap {
  readonly #below: PackedStreams;
  readonly #byId = new Changes<StreamId, Stream>();

  constructor(below: PackedStreams) {
    super(new Overlay(below.byName, streamPacking));
    this.#below = below;
  }
  begin(at: Lamport, appliedTo: Lamport): void {
    this.#byId.begin(at, appliedTo);
    this.byName.begin(at, appliedTo);
  }

  get(id: StreamId): Stream | undefined {
    return this.#byId.lookUp(id, this.#below);
  }
  set(stream: Stream): void {
    this.#byId.change(stream.row.id, stream);
    this.byName.set(stream);
  }
  delete({ row }: Stream): void {
    this.#byId.change(row.id, undefined);
    this.byName.delete(row.name);
  }
}
