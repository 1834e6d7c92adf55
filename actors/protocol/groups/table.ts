/**
 * The part of the stream table that holds consumer groups and their positions. `StreamTable` owns it, and tells it of every
 * change to a stream. It also keeps what follows from those rows up to date: each group's lag, and its ready streams.
 */
import type { StreamId, StreamRow } from '../streams/rows.ts';
import { Letters, type LettersRow } from './letters.ts';
import { ReadyQueue } from './readyQueue.ts';
import { covers, deadLettersOf, type GroupId, type GroupRow, type Position, startOf } from './rows.ts';

const nothingReady = new ReadyQueue();

export class Group {
  row: GroupRow;
  readonly #positions = new Map<StreamId, Position>();
  readonly #lags = new Map<StreamId, number>();
  readonly #ready = new ReadyQueue();
  readonly #deadLetters: string;
  letters = new Letters();
  /** The number of unacknowledged messages in all its streams, and of dead letters that are being replayed. */
  lag = 0;
  leased = 0;
  backingOff = 0;
  /** How many of the streams that back off are waiting for the archive. */
  postponed = 0;
  pausedStreams = 0;

  constructor(row: GroupRow) {
    this.row = row;
    this.#deadLetters = deadLettersOf(row.name);
  }

  get positions(): ReadonlyMap<StreamId, Position> {
    return this.#positions;
  }
  /** The number of unacknowledged messages in each stream that has any. */
  get lags(): ReadonlyMap<StreamId, number> {
    return this.#lags;
  }
  /** The streams that have unacknowledged messages, and no lease, back-off or pause. */
  get ready(): Omit<ReadyQueue, 'add' | 'remove'> {
    return this.row.isPaused ? nothingReady : this.#ready;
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

  refresh({ id, name, count, isDeleted }: StreamRow): void {
    const position = this.#positions.get(id);
    const own = name === this.#deadLetters ? 0 : count - (position?.count ?? 0);
    const lag = isDeleted ? 0 : own + (this.letters.lanes.get(id)?.size ?? 0);
    this.lag += lag - (this.#lags.get(id) ?? 0);
    if (lag > 0) this.#lags.set(id, lag);
    else this.#lags.delete(id);
    const isHeld = position && (position.lease || position.isBackingOff || position.isPaused);
    if (lag > 0 && !isHeld) this.#ready.add(id, !!position?.backoff);
    else this.#ready.remove(id);
  }

  /** Call this when a stream is deleted. Returns the other streams whose lag has changed. */
  forgetLettersOf(stream: StreamId): StreamId[] {
    const { letters } = this;
    if (stream === letters.stream) this.letters = new Letters();
    else letters.closeLane(stream);
    return letters === this.letters ? [] : [...letters.lanes.keys()];
  }

  #count(position: Position | undefined, change: 1 | -1): void {
    if (position?.lease) this.leased += change;
    if (position?.isBackingOff) this.backingOff += change;
    if (position?.isBackingOff === 'forArchive') this.postponed += change;
    if (position?.isPaused) this.pausedStreams += change;
  }
}

const noGroups: readonly Group[] = [];
const namesOf = ({ name, streams }: GroupRow): readonly string[] => [streams, deadLettersOf(name)];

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
  get letters(): LettersRow[] {
    return this.all
      .filter(({ letters }) => letters.stream > 0)
      .map(({ row, letters: { stream, passed, taken } }) => ({
        passed,
        group: row.id,
        stream,
        taken: [...taken.values()],
      }));
  }
  restoreLetters(row: LettersRow): void {
    const group = this.#byId.get(row.group);
    if (!group) return;
    group.letters = new Letters();
    group.letters.passed = row.passed;
    group.letters.take(row);
  }

  /** The groups that read the stream with this name. A group also reads its own dead letters, but only to replay them. */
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
    for (const name of namesOf(row)) this.#byStreams.set(name, [...(this.#byStreams.get(name) ?? []), group]);
    for (const stream of streams) {
      if (stream.isDeleted || stream.count === 0 || !covers(row.streams, stream.name)) continue;
      const atTail = { ...startOf(row.id, stream.id), offset: stream.tail, count: stream.count };
      group.place(stream, isFromNow ? atTail : undefined);
    }
  }

  remove(id: GroupId): void {
    const group = this.#byId.get(id);
    if (!group) return;
    this.#byId.delete(id);
    this.#byName.delete(group.row.name);
    for (const name of namesOf(group.row)) {
      const others = (this.#byStreams.get(name) ?? []).filter((other) => other !== group);
      if (others.length > 0) this.#byStreams.set(name, others);
      else this.#byStreams.delete(name);
    }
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
