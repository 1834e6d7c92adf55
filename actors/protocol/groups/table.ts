/**
 * The part of the stream table that holds consumer groups and their positions. `StreamTable` owns it, and tells it of every
 * change to a stream. It also keeps what follows from those rows up to date: each group's lag, and its ready streams.
 */
import type { StreamId, StreamRow } from '../streams/rows.ts';
import { covers, type GroupId, type GroupRow, type Position, startOf } from './rows.ts';

export class Group {
  row: GroupRow;
  readonly #positions = new Map<StreamId, Position>();
  readonly #lags = new Map<StreamId, number>();
  readonly #ready = new Set<StreamId>();
  /** A new iterator would have to skip all the entries that were deleted from the front, so one is kept with its current value. */
  #readyIterator: Iterator<StreamId, undefined> | undefined;
  #firstReady: StreamId | undefined;
  /** The number of unacknowledged messages in all its streams. */
  lag = 0;
  leased = 0;
  backingOff = 0;
  /** How many of the streams that back off are waiting for the archive. */
  postponed = 0;

  constructor(row: GroupRow) {
    this.row = row;
  }

  get positions(): ReadonlyMap<StreamId, Position> {
    return this.#positions;
  }
  /** The number of unacknowledged messages in each stream that has any. */
  get lags(): ReadonlyMap<StreamId, number> {
    return this.#lags;
  }
  /** The streams that have unacknowledged messages, and neither a lease nor a back-off. The longest waiting one is first. */
  get ready(): ReadonlySet<StreamId> {
    return this.#ready;
  }
  get firstReady(): StreamId | undefined {
    if (this.#ready.size === 0) return undefined;
    this.#readyIterator ??= this.#ready.values();
    this.#firstReady ??= this.#readyIterator.next().value;
    return this.#firstReady;
  }
  positionIn(stream: StreamId): Position {
    return this.#positions.get(stream) ?? startOf(this.row.id, stream);
  }

  /** Replaces the position in a stream. Without a position, its row is removed. */
  place(stream: StreamRow, position: Position | undefined): void {
    this.#count(this.#positions.get(stream.id), -1);
    this.#count(position, 1);
    if (position) this.#positions.set(stream.id, position);
    else this.#positions.delete(stream.id);
    this.refresh(stream);
  }

  refresh({ id, count, isDeleted }: StreamRow): void {
    const position = this.#positions.get(id);
    const lag = isDeleted ? 0 : count - (position?.count ?? 0);
    this.lag += lag - (this.#lags.get(id) ?? 0);
    if (lag > 0) this.#lags.set(id, lag);
    else this.#lags.delete(id);
    if (lag > 0 && !position?.lease && !position?.isBackingOff) this.#ready.add(id);
    else if (this.#ready.delete(id) && id === this.#firstReady) this.#firstReady = undefined;
  }

  #count(position: Position | undefined, change: 1 | -1): void {
    if (position?.lease) this.leased += change;
    if (position?.isBackingOff) this.backingOff += change;
    if (position?.isBackingOff === 'forArchive') this.postponed += change;
  }
}

const noGroups: readonly Group[] = [];

export class GroupTable {
  readonly #byId = new Map<GroupId, Group>();
  readonly #byName = new Map<string, Group>();
  readonly #byStreams = new Map<string, readonly Group[]>();

  get all(): Group[] {
    return [...this.#byId.values()];
  }
  get positionCount(): number {
    let count = 0;
    for (const { positions } of this.#byId.values()) count += positions.size;
    return count;
  }
  get(id: GroupId): Group | undefined {
    return this.#byId.get(id);
  }
  named(name: string): Group | undefined {
    return this.#byName.get(name);
  }
  /** The groups that read the stream with this name. */
  covering(name: string): readonly Group[] {
    if (this.#byId.size === 0) return noGroups;
    let groups = this.#byStreams.get(name) ?? noGroups;
    for (let end = name.indexOf('/'); end >= 0; end = name.indexOf('/', end + 1)) {
      const more = this.#byStreams.get(`${name.slice(0, end)}/*`);
      if (more) groups = groups.length === 0 ? more : [...groups, ...more];
    }
    return groups;
  }
  positionsIn({ id, name }: StreamRow): Position[] {
    return this.covering(name).flatMap(({ positions }) => positions.get(id) ?? []);
  }

  /** Adds a group or updates its settings. With `isFromNow`, a new group starts after the messages that its streams have. */
  put(row: GroupRow, streams: Iterable<StreamRow>, isFromNow = false): void {
    const known = this.#byId.get(row.id);
    if (known) {
      known.row = row;
      return;
    }
    const group = new Group(row);
    this.#byId.set(row.id, group);
    this.#byName.set(row.name, group);
    this.#byStreams.set(row.streams, [...(this.#byStreams.get(row.streams) ?? []), group]);
    for (const stream of streams) {
      if (stream.isDeleted || stream.count === 0 || !covers(row.streams, stream.name)) continue;
      const atTail = { ...startOf(row.id, stream.id), offset: stream.tail, count: stream.count };
      group.place(stream, isFromNow ? atTail : undefined);
    }
  }

  remove(id: GroupId): void {
    const group = this.#byId.get(id);
    if (!group) return;
    const { name, streams } = group.row;
    this.#byId.delete(id);
    this.#byName.delete(name);
    const others = (this.#byStreams.get(streams) ?? []).filter((other) => other !== group);
    if (others.length > 0) this.#byStreams.set(streams, others);
    else this.#byStreams.delete(streams);
  }

  appended(stream: StreamRow): void {
    for (const group of this.covering(stream.name)) group.refresh(stream);
  }

  /** Replaces the positions of all groups in this stream. */
  restore(stream: StreamRow, positions: readonly Position[]): void {
    for (const group of this.covering(stream.name))
      group.place(
        stream,
        positions.find((position) => position.group === group.row.id),
      );
  }
}
