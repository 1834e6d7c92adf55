/**
 * The stream table: a row for each stream, timer, producer, consumer group and position of a group. It is a function of the log, so all
 * nodes with the same commit index have the same table. The leader also keeps a draft, which includes its uncommitted entries (R43).
 *
 * A node may start to apply the log anywhere. It skips operations on streams and groups that it does not know, so every row that
 * it has is right. Once it has applied a whole checkpoint, it has every row (R49).
 *
 * Invariants, which also hold at a node that knows only some rows:
 * - Writes are applied in the order of the log, each once. A draft is never behind its committed table.
 * - A name belongs to one row at a time. A stream's id and name never change, and its count never decreases.
 * - `size`, `expiring`, the sizes of the kept streams and the numbers of forks are sums over the rows of the streams, and so is all that a group counts
 *   (groups/group.ts). They stay right because every change goes through `#replace` or `PackedJobChanges`.
 * - `producerCount` is the number of producers. Timers and producers belong to streams that the table has, and that are not deleted.
 *
 * Because a node may know only some rows, a deletion names every row that it removes, including the source of a last fork (R48).
 */

import type { Lamport } from '../../protocol/epoch.ts';
import { list, struct, type ValueOf, varint } from '../../protocol/formats/layouts.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import type { PackedMap, Snapshot, SortedMap } from '../collections/packedMap.ts';
import { type BulkOperation, isBulkOperation } from '../schema/bulkOperations.ts';
import { type Erasures, erasuresLayout, withErasure } from '../schema/erasures.ts';
import { finishOf } from '../schema/finish.ts';
import { jobCountOf, stepOfJob, timesPerJobOf } from '../schema/folding.ts';
import type { PositionOperation } from '../schema/groupOperations.ts';
import type { GroupId } from '../schema/groupRows.ts';
import { isBeingDeleted, type JobMetadata } from '../schema/jobMetadata.ts';
import { type StreamSizes, streamSizes } from '../schema/limits.ts';
import type {
  AppendOperation,
  CheckpointedStream,
  CheckpointOperation,
  DeleteOperation,
  LoggedOperation,
  Operation,
  TruncateOperation,
} from '../schema/operations.ts';
import { packedIn, type Stream } from '../schema/packing.ts';
import {
  type Copy,
  type ProducerRow,
  type StreamId,
  type StreamRow,
  unsettledBytesOf,
  withMetadata,
} from '../schema/rows.ts';
import type { Step } from '../schema/steps.ts';
import { type Timer, type TimersImage, TimerTable } from '../schema/timers.ts';
import type { GroupImage } from './groups/group.ts';
import { GroupTable } from './groups/table.ts';
import { Activity } from './jobs/activity.ts';
import { type JobsImage, JobTable, rowAt } from './jobs/table.ts';
import { PackedJobChanges } from './packedJobChanges.ts';
import { copyAheadOf, copyOverheadOf } from './space.ts';
import { emptyRow, rowAfter } from './streams/appending.ts';
import { DraftStreams } from './streams/draftStreams.ts';
import { StoredStreams, type StreamsImage } from './streams/storedStreams.ts';
import { PackedStreams, type StreamMap } from './streams/streamMap.ts';

const noProducers: ReadonlyMap<string, ProducerRow> = new Map();
/** A row takes this much in addition to its packed size. */
const bytesInCheckpoint = { row: 3, producer: 64, letter: 16, readyTime: 24, tenant: 64 };

export interface TableSnapshot {
  readonly streams: Pick<StreamMap, 'named' | 'within' | 'totalsOf'>;
  readonly timers: SortedMap<string, Timer>;
  release(): void;
}

/** The fields of the table that an image holds as they are. */
export const countsLayout = struct({
  size: varint,
  producerCount: varint,
  expiring: varint,
  keptBytes: varint,
  copyOverhead: varint,
  copyAhead: varint,
  appliedTo: varint,
  clock: varint,
  firstTime: varint,
  erasures: list(erasuresLayout),
});
type Counts = ValueOf<typeof countsLayout>;

/** All that a committed table holds, in a form that image.ts can encode while the table changes (R79). */
export interface TableImage {
  readonly counts: Counts;
  readonly streams: StreamsImage;
  readonly timers: TimersImage;
  readonly jobs: JobsImage;
  readonly forks: readonly (readonly [source: StreamId, count: number])[];
  readonly producers: readonly (readonly [stream: StreamId, rows: readonly ProducerRow[]])[];
  readonly groups: readonly GroupImage[];
}

export class StreamTable {
  readonly streams: StreamMap;
  readonly groups: GroupTable;
  readonly timers: TimerTable;
  readonly jobs: JobTable;
  /** Only a committed table notes any. */
  readonly activity: Activity;
  /** If this is a draft, the committed table that it builds on. */
  readonly #base: StreamTable | undefined;
  readonly sizes: StreamSizes;
  /** The committed streams. A draft shares them with its base. */
  readonly #committed: StoredStreams;
  readonly #packedJobChanges: PackedJobChanges;
  readonly #producers = new Map<StreamId, Map<string, ProducerRow>>();
  /** The number of forks of each stream that has any. */
  readonly #forks: Map<StreamId, number>;
  /** The number of rows, including those of deleted streams that still have forks. */
  size = 0;
  producerCount = 0;
  /** The number of streams that can expire or are finished, and the size of the kept ones. */
  expiring = 0;
  keptBytes = 0;
  /** What copies of the kept streams need besides that (space.ts). */
  copyOverhead = 0;
  copyAhead = 0;
  /** The Lamport time at which the last write ends. */
  appliedTo: Lamport = 0;
  /** The newest reading of the clock that times to live count on (R47). */
  clock = 0;
  /** The first wall time in the log. Streams without a time were last written before it. */
  firstTime = 0;
  erasures: readonly Erasures[] = [];

  constructor(sizes: StreamSizes = streamSizes, base?: StreamTable) {
    this.sizes = sizes;
    this.#base = base;
    this.#committed = base ? base.#committed : new StoredStreams(sizes);
    const draft = base && new DraftStreams(this.#committed);
    this.streams = draft ?? new PackedStreams(this.#committed);
    this.jobs = new JobTable(base?.jobs);
    this.groups = new GroupTable(this.streams, sizes, this.jobs, base?.groups);
    this.timers = new TimerTable(base?.timers);
    this.activity = new Activity(this.groups);
    this.#packedJobChanges = new PackedJobChanges(draft ?? this.#committed, {
      groups: this.groups,
      jobs: this.jobs,
      activity: base ? undefined : this.activity,
      count: (row, sign) => this.#count(row, sign),
    });
    this.#forks = new Map(base ? base.#forks : []);
    if (!base) return;
    for (const [id, producers] of base.#producers) this.#producers.set(id, new Map(producers));
    Object.assign(this, base.#counts);
  }
  get #counts(): Counts {
    const { size, producerCount, expiring, keptBytes, copyOverhead, copyAhead, appliedTo, clock, firstTime, erasures } =
      this;
    return { size, producerCount, expiring, keptBytes, copyOverhead, copyAhead, appliedTo, clock, firstTime, erasures };
  }

  /** A table that can run ahead of this one, and shares its rows. This one must get the same writes, and no others. */
  draft(): StreamTable {
    return new StreamTable(this.sizes, this);
  }

  /** The streams, with the reads that only a committed table has. */
  get stored(): PackedStreams {
    invariant(this.streams instanceof PackedStreams, 'R43', 'a draft was taken for a committed table');
    return this.streams;
  }

  get(id: StreamId): StreamRow | undefined {
    return this.streams.get(id)?.row;
  }
  named(name: string): StreamRow | undefined {
    return this.streams.named(name)?.row;
  }
  sourceOf({ settings: { fork } }: StreamRow): StreamRow | undefined {
    return fork ? this.get(fork.source) : undefined;
  }
  get streamsWithProducers(): Iterable<StreamId> {
    return this.#producers.keys();
  }
  producersOf(id: StreamId): ReadonlyMap<string, ProducerRow> {
    return this.#producers.get(id) ?? noProducers;
  }
  forkCountOf(id: StreamId): number {
    return this.#forks.get(id) ?? 0;
  }
  /** What a row adds to `keptBytes`. */
  keptBytesOf(row: StreamRow): number {
    return row.settings.keep ? unsettledBytesOf(row) : 0;
  }

  /** The approximate size of a checkpoint. Only a committed table knows it. */
  get checkpointBytes(): number {
    const rows = this.stored.packedBytes + bytesInCheckpoint.row * this.size;
    const timers = (this.timers.all as PackedMap<string, Timer>).bytes;
    const letters = bytesInCheckpoint.letter * this.groups.takenLetters;
    const readyTimes = bytesInCheckpoint.readyTime * this.groups.readyTimeCount;
    const tenants = bytesInCheckpoint.tenant * this.groups.tenantsWithSettings;
    return rows + timers + bytesInCheckpoint.producer * this.producerCount + letters + readyTimes + tenants;
  }

  /** The streams and timers as they are now, for a read that takes several turns. Only a committed table has them. */
  snapshot(): TableSnapshot {
    const streams = this.stored.snapshot();
    const timers = (this.timers.all as PackedMap<string, Timer>).snapshot();
    const release = (): void => {
      streams.release();
      timers.release();
    };
    return { streams: streams.image, timers, release };
  }

  /** Only a committed table has an image, or loads one. */
  image(): Snapshot<TableImage> {
    const streams = this.stored.image();
    const timers = this.timers.image();
    const jobs = this.jobs.image();
    const image: TableImage = {
      counts: this.#counts,
      streams: streams.image,
      timers: timers.image,
      jobs: jobs.image,
      forks: [...this.#forks],
      producers: Array.from(this.#producers, ([id, rows]) => [id, [...rows.values()]]),
      groups: this.groups.all.map((group) => group.image()),
    };
    const release = (): void => {
      streams.release();
      timers.release();
      jobs.release();
    };
    return { image, release };
  }
  load(image: TableImage): void {
    invariant(this.appliedTo === 0, 'R79', 'only an empty table can load an image');
    Object.assign(this, image.counts);
    this.stored.load(image.streams);
    this.timers.load(image.timers);
    this.jobs.load(image.jobs);
    for (const [source, count] of image.forks) this.#forks.set(source, count);
    for (const [id, rows] of image.producers) this.#producers.set(id, new Map(rows.map((row) => [row.id, row])));
    this.groups.load(image.groups);
  }

  /**
   * Throws if the parts of the table break their own invariants. It reads everything, so only tests call it. `apply` cannot assert
   * these, because a failure there would come back at every start.
   */
  check(): void {
    if (!this.#base) this.#committed.check();
    for (const group of this.groups.all) group.check();
    this.jobs.check(this.streams);
  }

  /** A stream with all the rows that belong to it. */
  whole(stream: Stream): CheckpointedStream {
    const { row } = stream;
    return { row, producers: [...this.producersOf(row.id).values()], positions: this.groups.positionsIn(stream) };
  }

  /** Applies the operations of one write, whose first content has the Lamport time `firstAt`. */
  apply(steps: readonly Step<LoggedOperation>[], firstAt: Lamport): void {
    invariant(firstAt > this.appliedTo, 'R43', 'the table got a write twice, or out of order');
    if (this.#base) {
      invariant(this.appliedTo >= this.#base.appliedTo, 'R43', 'a draft has fallen behind its committed table');
      (this.streams as DraftStreams).begin(firstAt, this.#base.appliedTo);
      this.timers.begin(firstAt, this.#base.appliedTo);
      this.jobs.begin(firstAt, this.#base.appliedTo);
    }
    let at = firstAt;
    for (const { head, messages } of steps) {
      if (isBulkOperation(head)) this.#applyBulkOperation(head, messages, at);
      else if (this.#packedJobChanges.applyOperation(head, messages, at)) this.#noteTimeOf(head, at);
      else this.#applyOne(head, messages, at);
      at += 1 + messages.length;
    }
    this.appliedTo = at - 1;
  }

  #applyBulkOperation(bulk: BulkOperation, contents: readonly Buffer[], at: Lamport): void {
    this.#noteTimeOf(bulk, at);
    for (let job = 0; job < jobCountOf(bulk); job++) {
      if (this.#packedJobChanges.applyJob(bulk, contents, at, job)) continue;
      const { head, messages } = stepOfJob(bulk, contents, at, job);
      this.#applyOne(head, messages, at + job * timesPerJobOf(bulk));
    }
    this.#noteTimeOf(bulk, at + contents.length);
  }
  /** Does the part of an operation on packed jobs that concerns the whole table. */
  #noteTimeOf(head: LoggedOperation, at: Lamport): void {
    if (head.kind === 'delete' || head.kind === 'dropSlots') this.#erased(at, head.time);
    else if (head.kind === 'append' || head.kind === 'addSlots' || head.kind === 'endSlots')
      this.firstTime ||= head.time;
  }

  #applyOne(head: Operation, messages: readonly Buffer[], at: Lamport): void {
    this.groups.changedAt = head.kind === 'checkpoint' ? 0 : at;
    switch (head.kind) {
      case 'append':
        return this.#append(head, messages, at);
      case 'position':
        return this.#place(head, at);
      case 'mark':
        return this.#setMetadata(head.id, head.job);
      case 'letters':
        if (head.taken.length > 0) this.#erased(at, head.time);
        return this.groups.get(head.group)?.take(head, at);
      case 'readyTime':
        return this.groups.setReadyTime(head);
      case 'delete':
        this.#erased(at, head.time);
        return this.#delete(head);
      case 'truncate':
        this.#erased(at, head.time);
        return this.#truncate(head);
      case 'touch':
        if (head.id === 0)
          for (const { limiter } of this.groups.shortlists.get('withWindows')) limiter.tidy(head.usedAt);
        return this.#used(head.id, head.usedAt, () => ({}));
      case 'change':
        return this.#used(head.id, head.usedAt, ({ copy }) => ({
          settings: head.settings,
          copy: head.settings.keep ? copy : null,
        }));
      case 'forget':
        return this.#forget(head.id, head.producer);
      case 'copied':
        return this.#update(head.id, ({ settings, cut }) => ({
          copy: settings.keep ? after(head.copy, cut.offset) : null,
        }));
      case 'group':
        if (head.endsHolds) this.groups.get(head.row.id)?.limiter.endHolds();
        return this.groups.put(head.row, head.isFromNow, at);
      case 'tenant':
        return this.groups.get(head.row.group)?.setTenant(head.row);
      case 'ungroup':
        return this.#removeGroup(head.id);
      case 'checkpoint':
        // A draft has every row already.
        if (!this.#base) this.#restoreAll(head);
    }
  }

  #append(append: AppendOperation, messages: readonly Buffer[], at: Lamport): void {
    const { id, settings, producer, time, usedAt, finish } = append;
    this.firstTime ||= time;
    this.clock = Math.max(this.clock, usedAt);
    const before = settings ? undefined : this.streams.named(append.name);
    const row = settings ? emptyRow(append, settings) : before?.row;
    if (row?.id !== id) {
      invariant(!this.#base, 'R43', 'a draft got an append to a stream that it does not have');
      return;
    }
    if (!this.#base) this.activity.note(append, messages.at(-1), row);
    const appended = rowAfter(row, append, messages, at);
    const { groups } = this;
    const positions = !before ? [] : finish ? groups.finish(before, appended, this.clock) : groups.positionsIn(before);
    const stream = { row: appended, positions };
    this.#replace(before, stream);
    if (producer || append.timers.length > 0) this.streams.markAsRare(stream);
    if (producer) this.#setProducer(id, { ...producer, writtenAt: at });
    for (const { name, dueAt, value, repeats } of append.timers)
      if (value === null) this.timers.remove(id, name);
      else this.timers.set({ stream: id, name, dueAt, value, setAt: at, ...(repeats && { repeats }) });
    if (append.close) this.timers.removeAll(id);
  }

  #delete({ id, removed }: DeleteOperation): void {
    this.#dropProducers(id);
    this.timers.removeAll(id);
    this.groups.forget(id, this.clock);
    const before = removed.includes(id) ? undefined : this.streams.get(id);
    if (before) this.#replace(before, { row: { ...before.row, isDeleted: true, job: null }, positions: [] });
    for (const each of removed) this.#replace(this.streams.get(each), undefined);
  }

  /** A new queue must not inherit the figures of a deleted one. A draft leaves them to its committed table, which shares them. */
  #removeGroup(id: GroupId): void {
    const row = this.groups.get(id)?.row;
    if (!this.#base && row && isBeingDeleted(row.queue)) this.jobs.stats.delete(row.name);
    this.groups.remove(id);
  }

  #truncate({ id, cut, bytes, settledBytes }: TruncateOperation): void {
    this.#update(id, (row) => ({
      cut,
      bytes,
      settledBytes: Math.min(bytes, settledBytes ?? row.settledBytes),
      copy: row.copy && after(row.copy, cut.offset),
    }));
  }

  #place({ position, finished, charge }: PositionOperation, at: Lamport): void {
    const group = this.groups.get(position.group);
    const before = this.streams.get(position.stream);
    if (charge) {
      this.clock = Math.max(this.clock, charge.clock);
      group?.limiter.charge(charge);
    }
    group?.move(before, position, finished);
    if (!group || !before) return;
    const row = group.row.queue ? rowAt(before.row, position, at) : before.row;
    // At the leader, a renewal brings the very object that the table has. But only a new one restarts the lease's age (R58).
    const placed = position === group.held.get(position.stream) ? { ...position } : position;
    this.#replace(before, { row, positions: this.groups.positionsIn(before, placed) });
  }

  #setMetadata(id: StreamId, job: JobMetadata): void {
    const before = this.streams.get(id);
    if (before) this.#replace(before, { row: withMetadata(before.row, job), positions: before.positions });
  }

  #used(id: StreamId, usedAt: number, fieldsOf: (row: StreamRow) => Partial<StreamRow>): void {
    this.clock = Math.max(this.clock, usedAt);
    this.#update(id, (row) => ({ ...fieldsOf(row), usedAt }));
  }
  #erased(at: Lamport, time: number): void {
    this.firstTime ||= time;
    if (time > 0) this.erasures = withErasure(this.erasures, at, time);
  }

  #restoreAll({ groups, summary, streams, packed, timers, windows = [], readyTimes = [] }: CheckpointOperation): void {
    for (const row of groups) this.groups.restore(row, summary);
    if (summary) {
      this.clock = summary.clock;
      this.firstTime = summary.firstTime;
      this.erasures = summary.erasures;
    }
    for (const stream of streams) this.#restore(stream, stream.producers);
    // A running node has all of these already, and need not decode them.
    const own = this.stored;
    let isKnown = true;
    for (const { encoded, producers, decode } of packedIn(packed)) {
      isKnown &&= own.holds(encoded);
      if (!isKnown || producers.length > 0) this.#restore(decode(), producers, encoded);
    }
    for (const time of readyTimes) this.groups.setReadyTime(time);
    // Without the stream, a node would skip the write that fires or cancels the timer, and keep it for ever.
    for (const timer of timers) if (own.has(timer.stream)) this.timers.set(timer);
    for (const window of windows) this.groups.get(window.group)?.limiter.restore(window);
  }
  #restore(stream: Stream, producers: readonly ProducerRow[], encoded?: Buffer): void {
    const { id, name } = stream.row;
    this.#replace(this.streams.named(name), stream, encoded);
    this.#dropProducers(id);
    for (const producer of producers) this.#setProducer(id, producer);
  }

  #update(id: StreamId, fieldsOf: (row: StreamRow) => Partial<StreamRow>): void {
    const before = this.streams.get(id);
    if (before) this.#replace(before, { row: { ...before.row, ...fieldsOf(before.row) }, positions: before.positions });
  }

  /** Every change to a row goes through here, so that all that follows from the rows stays right. */
  #replace(before: Stream | undefined, after: Stream | undefined, encoded?: Buffer): void {
    if (before && after) {
      invariant(after.row.id === before.row.id, 'R43', 'two streams have the same name');
      invariant(after.row.count >= before.row.count, 'R43', 'a stream lost messages');
    }
    if (before && after) this.streams.set(after, encoded);
    else if (after) this.streams.add(after, encoded);
    else if (before) this.streams.delete(before);
    if (before) this.#count(before.row, -1);
    if (after) this.#count(after.row, 1);
    invariant(this.size >= this.expiring && this.expiring >= 0, 'R49', 'the table removed a row that it did not have');
    this.groups.changed(before, after);
    if (before?.row.job || after?.row.job) this.jobs.changed(before?.row, after?.row);
  }
  #count(row: StreamRow, sign: 1 | -1): void {
    const { fork, keep, ttlSeconds, expiresAt } = row.settings;
    this.size += sign;
    if (keep) {
      this.keptBytes += sign * this.keptBytesOf(row);
      this.copyOverhead += sign * copyOverheadOf(row);
      this.copyAhead += sign * copyAheadOf(row, this.sizes);
    }
    if (ttlSeconds !== null || expiresAt !== null || finishOf(row)) this.expiring += sign;
    if (!fork) return;
    const count = this.forkCountOf(fork.source) + sign;
    if (count > 0) this.#forks.set(fork.source, count);
    else this.#forks.delete(fork.source);
  }

  #setProducer(id: StreamId, producer: ProducerRow): void {
    const producers = this.#producers.get(id) ?? new Map<string, ProducerRow>();
    if (!producers.has(producer.id)) this.producerCount++;
    this.#producers.set(id, producers.set(producer.id, producer));
  }
  #forget(id: StreamId, producer: string): void {
    const producers = this.#producers.get(id);
    if (producers?.delete(producer)) this.producerCount--;
    if (producers?.size === 0) this.#producers.delete(id);
  }
  #dropProducers(id: StreamId): void {
    this.producerCount -= this.producersOf(id).size;
    this.#producers.delete(id);
  }
}

/** The parts of a copy that have messages after an offset. */
const after = ({ upTo, parts }: Copy, offset: Lamport): Copy => ({
  upTo,
  parts: parts.filter(({ last }) => last > offset),
});
