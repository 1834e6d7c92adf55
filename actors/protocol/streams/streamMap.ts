/** The streams of a table, by name and by id. They are sorted by name, so a prefix is a range. */
import type { Lamport } from '../epoch.ts';
import { NumberMap } from '../numberMap.ts';
import { Changes, Overlay } from '../overlay.ts';
import { PackedMap, type SortedMap } from '../packedMap.ts';
import { idAt, type Stream, streamPacking } from './packing.ts';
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
  readonly withMessages: number;
  readonly count: number;
  readonly truncated: number;
  readonly bytes: number;
}

export abstract class StreamMap {
  protected abstract readonly byName: SortedMap<string, Stream>;
  abstract get(id: StreamId): Stream | undefined;
  abstract set(stream: Stream, encoded?: Buffer): void;
  abstract delete(stream: Stream): void;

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
    const [, streams = 0, withMessages = 0, count = 0, truncated = 0, bytes = 0] = this.byName.sum(low, high);
    return { streams, withMessages, count, truncated, bytes };
  }
}

export class PackedStreams extends StreamMap {
  /** The index by id does not repeat the names. It says which page has each stream. */
  readonly #pageOf = new NumberMap();
  readonly byName: PackedMap<string, Stream>;

  /** With `source`, this is a snapshot of it, which finds streams only by name. Release its `byName` afterwards. */
  constructor(source?: PackedStreams) {
    super();
    this.byName =
      source?.byName.snapshot() ?? new PackedMap(streamPacking, ({ row }, page) => this.#pageOf.set(row.id, page));
  }

  has(id: StreamId): boolean {
    return this.#pageOf.get(id) !== undefined;
  }
  get(id: StreamId): Stream | undefined {
    const page = this.#pageOf.get(id);
    return page === undefined ? undefined : this.byName.find(page, (bytes, at) => idAt(bytes, at) === id);
  }
  set(stream: Stream, encoded?: Buffer): void {
    this.byName.set(stream, encoded);
  }
  delete({ row }: Stream): void {
    this.#pageOf.delete(row.id);
    this.byName.delete(row.name);
  }
}

/** The committed streams with the leader's uncommitted changes on top. */
export class DraftStreams extends StreamMap {
  readonly #below: PackedStreams;
  readonly #byId = new Changes<StreamId, Stream>();
  protected readonly byName: Overlay<Stream>;

  constructor(below: PackedStreams) {
    super();
    this.#below = below;
    this.byName = new Overlay(below.byName, streamPacking);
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
