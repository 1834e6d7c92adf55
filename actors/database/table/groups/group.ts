/**
 * A consumer group, with what follows from its positions: its lag, and the streams that it can lease.
 *
 * A group may lag on millions of streams, so it *tracks* only some thousand in memory. The others are counted, and their ids wait in the
 * backlogs of their lanes. The first stream of each lane is tracked, and so is one with a lease, a back-off, a pause, a replayed letter or
 * a kept place, if it has lag. A new group finds the streams that are older than itself in one *sweep*.
 *
 * A stream's *own lag* is the number of its messages after the group's position. Its *lag* also counts the letters that wait in it.
 * A position is *held* if it has a lease, a back-off or a pause.
 *
 * Invariants, over the streams that this node knows (R49):
 * - `#held` has exactly the held positions, and `leased`, `backingOff`, `postponed`, `chosenWaits` and `paused` count those of each kind.
 * - Each stream with lag is either in `#lags`, with that lag, or counted in `untracked`. No other stream is in either.
 * - `#ready` has exactly the streams that are in `#lags` and not in `#held`. So a stream has at most one lease at a time.
 * - An untracked stream is in the backlog of its lane, and its own lag is in that of its tenant, unless the sweep has yet to find it.
 * - `#counts.lag` is the sum of the own lags, none of which is negative.
 *
 * Nodes may differ in which streams they track, in the order of `#ready`, and in how far they have swept. They agree on the group's
 * counts, except for `untracked`.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import { Limiter, type Obstacle, type WindowRow } from '../../schema/groupLimits.ts';
import {
  deadLettersOf,
  type GroupRow,
  isInChosenWait,
  type Lease,
  limitsConcurrency,
  noLimits,
  type Point,
  type Position,
  startOf,
} from '../../schema/groupRows.ts';
import { Letters, type LettersRow } from '../../schema/letters.ts';
import type { StreamSizes } from '../../schema/limits.ts';
import { atTailOf, type Stream } from '../../schema/packing.ts';
import { defaultPriority, type Routing, type StreamId, type StreamRow } from '../../schema/rows.ts';
import { type NameRange, nextAfter, type PlainJob, rangeBelow, type StreamMap } from '../streams/streamMap.ts';
import { Backlog } from './backlog.ts';
import { hasUsedAllTries } from './failures.ts';
import { type ReadyImage, ReadyQueue, type Tenant } from './readyQueue.ts';
import type { Shortlists } from './shortlists.ts';
import type { TenantQueue } from './tenantQueue.ts';

const noRouting: Routing = {};
const nothingReady = new ReadyQueue();
const isHeld = ({ lease, isBackingOff, isPaused }: Position): boolean => !!lease || !!isBackingOff || isPaused;
const isSameLane = (a: Routing, b: Routing): boolean =>
  (a.tenant ?? '') === (b.tenant ?? '') && (a.priority ?? defaultPriority) === (b.priority ?? defaultPriority);

/** A backlog is filtered once it has this many more entries than twice the untracked streams. */
const maxStaleEntries = 100_000;

/** The stream that gets the next lease, and the most messages that the limits allow. */
export interface Turn {
  readonly stream: StreamId;
  readonly allowance: number;
}

/** How a stream stands in a group after a change, and before it. */
interface Standing {
  readonly lag: number;
  readonly ownLag: number;
  readonly isHeld: boolean;
  readonly hadLag: boolean;
  readonly wasHeld: boolean;
}

/** A group in an image of the table (R79). `lags[i]` is the lag of the stream `tracked[i]`. */
export interface GroupImage {
  readonly row: GroupRow;
  readonly isFromNow: boolean;
  readonly ownLag: number;
  readonly untracked: number;
  readonly letters: Omit<LettersRow, 'group'>;
  readonly held: readonly Position[];
  readonly tracked: readonly StreamId[];
  readonly lags: readonly number[];
  readonly ready: ReadyImage;
  /** The name at which the sweep goes on. */
  readonly unswept: string | null;
  readonly windows: readonly WindowRow[];
}

export class Group {
  row: GroupRow;
  /** If set, the group has no positions in the streams that nobody has written to since its creation, and is at their tails. */
  isFromNow = false;
  letters: Letters;
  readonly #streams: StreamMap;
  readonly #sizes: StreamSizes;
  readonly #deadLetters: string;
  readonly limiter: Limiter;
  readonly #held = new Map<StreamId, Position>();
  readonly #dying = new Set<StreamId>();
  readonly #lags = new Map<StreamId, number>();
  readonly #ready = new ReadyQueue();
  readonly #counts = {
    lag: 0,
    untracked: 0,
    leased: 0,
    reserved: 0,
    backingOff: 0,
    postponed: 0,
    chosenWaits: 0,
    paused: 0,
  };
  #unswept: NameRange | null = null;
  #handled = 0;
  /** Orders the streams that join a backlog. It is at least the offset of their newest message. */
  #sequence = 0;

  readonly #shortlists: Shortlists<Group>;

  /** The group tells `shortlists` of each of its changes. With `source`, this is a copy of that group. */
  constructor(row: GroupRow, streams: StreamMap, sizes: StreamSizes, shortlists: Shortlists<Group>, source?: Group) {
    this.row = row;
    this.#shortlists = shortlists;
    this.#streams = streams;
    this.#sizes = sizes;
    this.#deadLetters = deadLettersOf(row.name);
    this.letters = new Letters();
    this.limiter = new Limiter(
      row.id,
      () => this.row.limits ?? noLimits,
      () => this.#noteChange(),
    );
    this.#noteChange();
    if (source) this.load(source.image());
  }

  #noteChange(): void {
    this.#shortlists.noteChange(this);
  }

  image(): GroupImage {
    return {
      row: this.row,
      isFromNow: this.isFromNow,
      ownLag: this.#counts.lag,
      untracked: this.#counts.untracked,
      letters: this.letters.row,
      held: [...this.#held.values()],
      tracked: [...this.#lags.keys()],
      lags: [...this.#lags.values()],
      ready: this.#ready.image(),
      unswept: this.#unswept?.low ?? null,
      windows: this.limiter.tenants.map((tenant) => this.limiter.rowOf(tenant)),
    };
  }
  /** Call this only on a new group. */
  load(image: GroupImage): void {
    this.#noteChange();
    this.isFromNow = image.isFromNow;
    this.#counts.lag = image.ownLag;
    this.#counts.untracked = image.untracked;
    this.letters = new Letters(image.letters);
    for (const position of image.held) {
      this.#held.set(position.stream, position);
      const stream = position.lease ? this.#streams.get(position.stream) : undefined;
      this.#countHeld(position, this.#ready.tenantOf(stream?.row.settings ?? {}), 1);
    }
    for (const [i, id] of image.tracked.entries()) this.#lags.set(id, image.lags[i] as number);
    this.#ready.load(image.ready);
    this.#unswept = image.unswept === null ? null : { ...this.#range, low: image.unswept };
    for (const window of image.windows) this.limiter.restore(window);
    for (const { backlog } of image.ready.lanes)
      for (const since of backlog.since) this.#sequence = Math.max(this.#sequence, since);
  }

  /** The number of unacknowledged messages in all its streams, and of dead letters that are being replayed. */
  get lag(): number {
    return this.#counts.lag + this.letters.replaying;
  }
  /** The number of streams that have lag. */
  get laggingStreams(): number {
    return this.#lags.size + this.#counts.untracked;
  }
  /** How many messages this node has seen the group pass. It differs between nodes, so only its changes mean something. */
  get handled(): number {
    return this.#handled;
  }
  get leased(): number {
    return this.#counts.leased;
  }
  get backingOff(): number {
    return this.#counts.backingOff;
  }
  /** How many of the streams that back off are waiting for the archive. */
  get postponed(): number {
    return this.#counts.postponed;
  }
  /** How many of them wait because a job's worker has asked for that. */
  get chosenWaits(): number {
    return this.#counts.chosenWaits;
  }
  get pausedStreams(): number {
    return this.#counts.paused;
  }
  /** The positions that have a lease, a back-off or a pause. */
  get held(): ReadonlyMap<StreamId, Position> {
    return this.#held;
  }
  /** The streams whose next message waits for its dead letter (R90). */
  get dying(): ReadonlySet<StreamId> {
    return this.#dying;
  }
  /** The lag of each tracked stream. */
  get lags(): ReadonlyMap<StreamId, number> {
    return this.#lags;
  }
  /** The tracked streams that have unacknowledged messages, and are not held. */
  get ready(): Pick<ReadyQueue, 'size' | 'first' | 'lanes' | 'hasLessUrgentThan' | typeof Symbol.iterator> {
    return this.row.isPaused ? nothingReady : this.#ready;
  }
  /** The number of such streams, tracked or not. */
  get readyCount(): number {
    return this.row.isPaused ? 0 : this.#ready.size + this.#counts.untracked;
  }
  /** The tenants that have lag or leases. Until the sweep is done, some lag may be missing. */
  get tenants(): ReadonlyMap<string, Readonly<Tenant>> {
    return this.#ready.tenants;
  }
  get reserved(): number {
    return this.#counts.reserved;
  }
  get #range(): NameRange {
    const { streams } = this.row;
    return streams.endsWith('*') ? rangeBelow(streams.slice(0, -1)) : { low: streams, high: nextAfter(streams) };
  }

  positionIn(id: StreamId): Position {
    const held = this.#held.get(id);
    if (held) return held;
    if (this.#plainJob(id)?.state === 'waiting') return startOf(this.row.id, id);
    const stream = this.#streams.get(id);
    return (stream && this.positionOf(stream)) ?? startOf(this.row.id, id);
  }
  /** A queue can tell its place in most of its jobs from their states, without building their rows. */
  #plainJob(id: StreamId): PlainJob | undefined {
    return this.row.queue && !this.isFromNow ? this.#streams.plainJob(id) : undefined;
  }
  /** Undefined if the group is still at the stream's start. */
  positionOf({ row, positions }: Stream): Position | undefined {
    const { id } = this.row;
    for (const position of positions) if (position.group === id) return position;
    const isPassed = this.isFromNow && row.count > 0 && row.tail < id && !row.isDeleted;
    if (isPassed && row.name !== this.#deadLetters) return atTailOf(id, row);
    return row.finish ? startOf(id, row.id, row.finish.offset, row.finish.count) : undefined;
  }
  lagOf(stream: Stream): number {
    return this.#ownLagOf(stream, this.positionOf(stream)) + this.letters.countWaitingIn(stream.row.id);
  }
  #ownLagOf({ row }: Stream, position: Position | undefined): number {
    return row.isDeleted || row.name === this.#deadLetters ? 0 : row.count - (position?.count ?? 0);
  }

  /** Counts the lag of a new group, without reading its streams. */
  begin(isFromNow: boolean): void {
    this.isFromNow = isFromNow;
    if (isFromNow) return;
    const { count, passed, withMessages } = this.#streams.totalsOf(this.#range);
    Object.assign(this.#counts, { lag: count - passed, untracked: withMessages });
    this.#unswept = withMessages > 0 ? this.#range : null;
    this.sweep();
  }
  /** Counts the lag of a group that a starting node finds in a checkpoint. */
  recount(): void {
    for (const stream of [...this.#streams.within(this.#range)]) this.changed(undefined, stream);
  }

  get needsSweep(): boolean {
    return this.#unswept !== null;
  }
  /** Takes one step of the sweep. After the last, this tracks more streams if there is room. */
  sweep(): void {
    this.#noteChange();
    const lanes = new Set<TenantQueue>();
    if (this.#unswept) {
      const { streams, rest } = this.#streams.step(this.#unswept, this.#sizes.sweepRows);
      for (const stream of streams) {
        const { id, settings, first } = stream.row;
        const position = this.positionOf(stream);
        const ownLag = id < this.row.id ? this.#ownLagOf(stream, position) : 0;
        if (ownLag === 0) continue;
        this.#ready.tenantOf(settings).lag += ownLag;
        if (!this.#lags.has(id)) lanes.add(this.#addToBacklog(id, settings, position?.offset || first));
      }
      this.#unswept = rest;
    }
    for (const lane of lanes) this.#refill(lane, 0);
    let left = this.#sizes.sweepRows;
    if (!this.#unswept && this.#counts.untracked > 0)
      for (const lane of [...this.#ready.lanes()]) left -= this.#refill(lane, left);
  }
  #isSwept({ row }: Stream): boolean {
    return !this.#unswept || row.id > this.row.id || row.name < this.#unswept.low;
  }

  /** Call this for every change to one of its streams, or to the letters that wait in it. */
  changed(before: Stream | undefined, after: Stream | undefined): void {
    this.#noteChange();
    const counts = this.#counts;
    const ready = this.#ready;
    const stream = after ?? (before as Stream);
    const { id, settings } = stream.row;
    const settingsBefore = before?.row.settings ?? settings;
    const tenant = ready.tenantOf(settings);
    const tenantBefore = settingsBefore === settings ? tenant : ready.tenantOf(settingsBefore);
    const position = after && this.positionOf(after);
    const ownLagBefore = before ? this.#ownLagOf(before, this.positionOf(before)) : 0;
    const ownLag = after ? this.#ownLagOf(after, position) : 0;
    const lag = after && !after.row.isDeleted ? ownLag + this.letters.countWaitingIn(id) : 0;
    invariant(ownLag >= 0, 'R53', "a group's position lies beyond the tail of its stream");
    counts.lag += ownLag - ownLagBefore;
    if (this.#isSwept(stream)) {
      tenantBefore.lag -= ownLagBefore;
      tenant.lag += ownLag;
    }

    const heldBefore = this.#held.get(id);
    const held = position && isHeld(position) ? position : undefined;
    if (heldBefore) this.#countHeld(heldBefore, tenantBefore, -1);
    if (held) this.#countHeld(held, tenant, 1);
    if (held) this.#held.set(id, held);
    else if (heldBefore) this.#held.delete(id);

    this.#requeue(stream, before, position, {
      lag,
      ownLag,
      hadLag: ownLagBefore > 0,
      wasHeld: !!heldBefore,
      isHeld: !!held,
    });
    ready.tidy(tenant);
    if (tenantBefore !== tenant) ready.tidy(tenantBefore);
    invariant(counts.untracked >= 0 && counts.lag >= counts.untracked, 'R76', 'a group has miscounted its lag');
    invariant(ready.size <= this.#lags.size, 'R76', 'a group has queued a stream that it does not track');
  }
  /** Puts a stream that has changed into its lane or its lane's backlog, or takes it out. */
  #requeue(
    stream: Stream,
    before: Stream | undefined,
    position: Position | undefined,
    { lag, ownLag, hadLag, wasHeld, isHeld }: Standing,
  ): void {
    const ready = this.#ready;
    const { id, settings, first, tail } = stream.row;
    const wasTracked = this.#lags.has(id);
    const wasReady = wasTracked && !wasHeld;
    const wasUntracked = hadLag && !wasTracked;
    const lane = ready.laneOf(settings);
    const laneBefore = !before || before.row.settings === settings ? lane : ready.laneOf(before.row.settings);
    const stays = laneBefore === lane;
    const hasRoom = (wasReady && stays) || this.#hasRoomIn(lane);
    const isRetry = !!position?.backoff;
    const place = position?.place ?? 0;
    const isTracked = lag > 0 && (hasRoom || isHeld || lag > ownLag || isRetry || place > 0);
    const isUntracked = lag > 0 && !isTracked;
    if (isTracked) this.#lags.set(id, lag);
    else if (wasTracked) this.#lags.delete(id);
    this.#counts.untracked += Number(isUntracked) - Number(wasUntracked);

    const isReady = isTracked && !isHeld;
    if (wasReady && !(isReady && stays)) ready.remove(laneBefore, id, !!position?.lease);
    if (isReady) ready.add(lane, id, isRetry, place);
    if (isUntracked && !(wasUntracked && stays)) {
      // A row that is new to us may come from a checkpoint, and be older than the others.
      this.#sequence = Math.max(this.#sequence + 1, tail);
      this.#addToBacklog(id, settings, before ? this.#sequence : position?.offset || first);
    }
    if (laneBefore.backlog) this.#refill(laneBefore, 0);
  }
  #hasRoomIn(lane: TenantQueue): boolean {
    return !lane.backlog && (lane.size === 0 || this.#ready.size < this.#sizes.readyStreams);
  }
  #countHeld(position: Position, tenant: Tenant, sign: 1 | -1): void {
    const { stream, lease, isBackingOff, isPaused } = position;
    if (isBackingOff === 'forLetter' && sign > 0) this.#dying.add(stream);
    else if (isBackingOff === 'forLetter') this.#dying.delete(stream);
    else if (isBackingOff) this.#counts.backingOff += sign;
    if (isBackingOff === 'forArchive') this.#counts.postponed += sign;
    if (isInChosenWait(position)) this.#counts.chosenWaits += sign;
    if (isPaused) this.#counts.paused += sign;
    if (!lease) return;
    const reserved = lease.isCharged ? 0 : sign * lease.size;
    this.#counts.leased += sign;
    this.#counts.reserved += reserved;
    tenant.leased += sign;
    tenant.reserved += reserved;
    if (sign < 0) this.#ready.wake(tenant);
  }

  #addToBacklog(stream: StreamId, routing: Routing, since: number): TenantQueue {
    const lane = this.#ready.laneOf(routing);
    lane.backlog ??= new Backlog();
    lane.backlog.add(stream, since);
    if (lane.backlog.size > 2 * this.#counts.untracked + maxStaleEntries)
      lane.backlog = lane.backlog.filtered((id) => this.#untrackedLagOf(id, lane) > 0);
    return lane;
  }
  #untrackedLagOf(id: StreamId, lane: TenantQueue): number {
    if (this.#lags.has(id)) return 0;
    const job = this.#plainJob(id);
    if (job && job.state !== 'running') return Number(job.state === 'waiting' && isSameLane(noRouting, lane));
    const stream = this.#streams.get(id);
    return stream && isSameLane(stream.row.settings, lane) ? this.#ownLagOf(stream, this.positionOf(stream)) : 0;
  }
  /** Tracks the next streams of a lane's backlog: one if the lane is empty, and up to `more` while there is room. Returns their number. */
  #refill(lane: TenantQueue, more: number): number {
    const ready = this.#ready;
    let count = 0;
    while (lane.backlog && (lane.size === 0 || (count < more && ready.size < this.#sizes.readyStreams))) {
      const id = lane.backlog.take();
      if (lane.backlog.size === 0) lane.backlog = undefined;
      const lag = id === undefined ? 0 : this.#untrackedLagOf(id, lane);
      if (id === undefined || lag === 0) continue;
      this.#lags.set(id, lag);
      this.#counts.untracked--;
      ready.add(lane, id, false, 0);
      count++;
    }
    return count;
  }

  // ----------------------------------------------------------------------------------------------------- plain jobs

  /** These three do what `changed` would, for a stream with one message, no routing and no letters. The sweep must be done. */
  jobAdded(id: StreamId): void {
    this.#noteChange();
    const lane = this.#ready.laneOf(noRouting);
    this.#addLag(1);
    if (this.#hasRoomIn(lane)) {
      this.#lags.set(id, 1);
      return this.#ready.add(lane, id, false, 0);
    }
    this.#counts.untracked++;
    this.#sequence = Math.max(this.#sequence + 1, id + 1);
    this.#addToBacklog(id, noRouting, id + 1);
  }
  jobLeased(position: Position): void {
    this.#noteChange();
    const { stream } = position;
    const lane = this.#ready.laneOf(noRouting);
    this.#countHeld(position, this.#ready.tenantOf(noRouting), 1);
    this.#held.set(stream, position);
    if (this.#lags.has(stream)) this.#ready.remove(lane, stream, true);
    else {
      this.#lags.set(stream, 1);
      this.#counts.untracked--;
    }
    this.#refill(lane, 0);
  }
  jobEnded(id: StreamId): void {
    this.#noteChange();
    const lane = this.#ready.laneOf(noRouting);
    const held = this.#held.get(id);
    this.#addLag(-1);
    if (held) this.#countHeld(held, this.#ready.tenantOf(noRouting), -1);
    if (!this.#lags.delete(id)) this.#counts.untracked--;
    else if (!this.#held.delete(id)) this.#ready.remove(lane, id, false);
    this.#refill(lane, 0);
  }
  #addLag(count: number): void {
    this.#counts.lag += count;
    this.#ready.tenantOf(noRouting).lag += count;
  }

  // --------------------------------------------------------------------------------------------------------- limits

  get hasRate(): boolean {
    const { limits } = this.row;
    return limits !== undefined && limits.limit.max + limits.tenantLimit.max > 0;
  }
  /** Whether a ready stream may have to wait. */
  isLimited(clock: number): boolean {
    return this.row.limits !== undefined || this.limiter.heldUntil > clock;
  }
  /** What keeps the whole group, or a tenant, from getting a lease. */
  obstacleOf(tenant: Readonly<Tenant> | null, clock: number): Obstacle | undefined {
    const allowance = this.limiter.allowanceOf(tenant ? tenant.name : null, tenant ?? this.#counts, clock);
    return typeof allowance === 'number' ? undefined : allowance;
  }

  /** Only the leader's draft may call this, because it parks the lanes that must wait. */
  nextTurn(clock: number): Turn | undefined {
    const ready = this.#ready;
    if (this.row.isPaused || ready.size === 0) return undefined;
    const ofGroup = this.limiter.allowanceOf(null, this.#counts, clock);
    if (typeof ofGroup !== 'number') return undefined;
    ready.wakeDue(clock);
    for (let lane = ready.firstLane; lane; lane = ready.firstLane) {
      const ofTenant = this.limiter.allowanceOf(lane.tenant, ready.tenantOf(lane), clock);
      if (typeof ofTenant === 'number')
        return { stream: lane.first as StreamId, allowance: Math.min(ofGroup, ofTenant) };
      ready.park(lane, ofTenant.until);
    }
    return undefined;
  }
  /** When `nextTurn` may find a stream without any write, after it has found none. */
  nextTurnAt(clock: number): number {
    return this.ready.size === 0 ? Infinity : (this.obstacleOf(null, clock)?.until ?? this.#ready.nextAlarmAt);
  }

  setRow(row: GroupRow): void {
    this.#noteChange();
    this.row = row;
    for (const tenant of this.#ready.tenants.values()) this.#ready.wake(tenant);
  }

  // -------------------------------------------------------------------------------------------------------- letters

  /** Call this before the group's position in a stream is replaced. `finished` is a replayed letter that it has handled. */
  move(stream: Stream | undefined, { count }: Position, finished: Point | undefined): void {
    this.#noteChange();
    if (finished) this.letters.finish(finished);
    if (stream) this.#countHandled(finished ? 1 : count - (this.positionOf(stream)?.count ?? 0));
  }

  /** Call this before a job's outcome finishes its record. In a batch, no change of the position comes before that (R90, R95). */
  noteOutcome({ id, job }: StreamRow): void {
    const isHandled = job?.state === 'dead' ? this.#dying.has(id) : job?.state === 'done' && this.#held.get(id)?.lease;
    if (this.row.queue && isHandled) this.#countHandled(1);
  }
  #countHandled(count: number): void {
    this.#handled += count;
    this.#shortlists.handled += count;
  }

  take(letters: LettersRow): void {
    this.#noteChange();
    this.#refresh(this.letters.take(letters));
  }
  replaceLetters(row?: LettersRow): void {
    const before = [...this.letters.waiting.keys()];
    this.letters = new Letters(row);
    this.#noteChange();
    this.#refresh([...before, ...this.letters.waiting.keys()]);
  }
  /** Call this before a stream is deleted. */
  forget(stream: StreamId, clock: number): void {
    this.#noteChange();
    this.withdrawLease(stream, clock);
    if (stream === this.letters.stream) this.replaceLetters();
    else this.letters.reopenWaitingIn(stream);
  }
  /** The lease that goes on counting against a limit if this stream is finished, because its handler may still be running (R88). */
  revokedLeaseIn({ id, settings }: StreamRow): Lease | null {
    const position = this.#held.get(id);
    if (!position?.lease?.isSupervised || hasUsedAllTries(this.row, position)) return null;
    // `withdrawLease` charges it.
    return limitsConcurrency(this.row, settings.tenant)
      ? { ...position.lease, isCharged: true, isRevoked: true }
      : null;
  }
  /** Call this before a stream's position is dropped. */
  withdrawLease(stream: StreamId, clock: number): void {
    const lease = this.#held.get(stream)?.lease;
    // Nobody will tell us when the messages of its lease start, but it cannot be after the lease would have run out.
    if (lease && !lease.isCharged && this.hasRate) {
      const tenant = this.#streams.get(stream)?.row.settings.tenant ?? '';
      this.limiter.charge({ clock, tenant, count: lease.size, at: clock + this.row.leaseMs, hold: null });
    }
  }
  #refresh(ids: readonly StreamId[]): void {
    for (const stream of ids.flatMap((id) => this.#streams.get(id) ?? [])) this.changed(stream, stream);
  }
}
