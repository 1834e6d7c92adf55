/**
 * Counts the lag of one group, and keeps its ready queue filled with the streams that it can lease.
 *
 * A group may lag on millions of streams, so it *tracks* only some thousand in memory. The others are counted, and their ids wait in the
 * backlogs of their tenant queues. The first stream of each tenant queue is tracked, and so is one with a lease, a back-off, a pause, a
 * replayed letter or a kept place, if it has lag. A new group finds the streams that are older than itself in one *sweep*.
 *
 * Invariants, over the streams that this node knows (R49):
 * - Each stream with lag is either in `lags`, with that lag, or counted in `untracked`. No other stream is in either.
 * - `#ready` has exactly the streams that are in `lags` and are not held. So a stream has at most one lease at a time.
 * - An untracked stream is in the backlog of its tenant queue, and its own lag is in that of its tenant, unless the sweep has yet to find it.
 * - `ownLag` is the sum of the streams' own lags, none of which is negative.
 *
 * Nodes may differ in which streams they track, in the order of `#ready`, and in how far they have swept. They agree on `ownLag`.
 */
import { invariant } from '../../../protocol/logicalLog.ts';
import type { GroupRow, Position } from '../../schema/groupRows.ts';
import type { StreamSizes } from '../../schema/limits.ts';
import type { Stream } from '../../schema/packing.ts';
import { defaultPriority, type Routing, type StreamId } from '../../schema/rows.ts';
import { type NameRange, nextAfter, type PlainJob, rangeBelow, type StreamMap } from '../streams/streamMap.ts';
import { Backlog } from './backlog.ts';
import type { ReadyImage, ReadyQueue } from './readyQueue.ts';
import type { TenantQueue } from './tenantQueue.ts';

export const noRouting: Routing = {};
const isSameQueue = (a: Routing, b: Routing): boolean =>
  (a.tenant ?? '') === (b.tenant ?? '') && (a.priority ?? defaultPriority) === (b.priority ?? defaultPriority);

/** A backlog is filtered once it has this many more entries than twice the untracked streams. */
const maxStaleEntries = 100_000;

/** What the tracker asks its group. */
interface TrackedGroup {
  readonly row: GroupRow;
  positionOf(stream: Stream): Position | undefined;
  ownLagOf(stream: Stream, position: Position | undefined): number;
  plainJob(id: StreamId): PlainJob | undefined;
}

/** How a stream stands in its group after a change, and before it. */
interface Standing {
  readonly position: Position | undefined;
  readonly lag: number;
  readonly ownLag: number;
  readonly isHeld: boolean;
  readonly ownLagBefore: number;
  readonly wasHeld: boolean;
}

/** The tracker in an image of the table (R79). `lags[i]` is the lag of the stream `tracked[i]`. */
export interface LagImage {
  readonly ownLag: number;
  readonly untracked: number;
  readonly tracked: readonly StreamId[];
  readonly lags: readonly number[];
  readonly ready: ReadyImage;
  /** The name at which the sweep goes on. */
  readonly unswept: string | null;
}

export class LagTracker {
  /** The lag of each tracked stream. */
  readonly lags = new Map<StreamId, number>();
  ownLag = 0;
  untracked = 0;
  /** The names of the group's streams. */
  readonly range: NameRange;
  readonly #group: TrackedGroup;
  readonly #ready: ReadyQueue;
  readonly #streams: StreamMap;
  readonly #sizes: StreamSizes;
  #unswept: NameRange | null = null;
  /** Orders the streams that join a backlog. It is at least the offset of their newest message. */
  #sequence = 0;

  constructor(group: TrackedGroup, ready: ReadyQueue, streams: StreamMap, sizes: StreamSizes) {
    const names = group.row.streams;
    this.range = names.endsWith('*') ? rangeBelow(names.slice(0, -1)) : { low: names, high: nextAfter(names) };
    this.#group = group;
    this.#ready = ready;
    this.#streams = streams;
    this.#sizes = sizes;
  }

  image(): LagImage {
    return {
      ownLag: this.ownLag,
      untracked: this.untracked,
      tracked: [...this.lags.keys()],
      lags: [...this.lags.values()],
      ready: this.#ready.image(),
      unswept: this.#unswept?.low ?? null,
    };
  }
  /** Call this only on a new tracker. */
  load(image: LagImage): void {
    this.ownLag = image.ownLag;
    this.untracked = image.untracked;
    for (const [i, id] of image.tracked.entries()) this.lags.set(id, image.lags[i] as number);
    this.#ready.load(image.ready);
    this.#unswept = image.unswept === null ? null : { ...this.range, low: image.unswept };
    for (const { backlog } of image.ready.lanes)
      for (const since of backlog.since) this.#sequence = Math.max(this.#sequence, since);
  }

  // ------------------------------------------------------------------------------------------------------ the sweep

  /** Counts the lag of a new group, without reading its streams. */
  beginSweep(): void {
    const { count, passed, withMessages } = this.#streams.totalsOf(this.range);
    this.ownLag = count - passed;
    this.untracked = withMessages;
    this.#unswept = withMessages > 0 ? this.range : null;
  }
  get needsSweep(): boolean {
    return this.#unswept !== null;
  }
  /** Takes one step of the sweep. After the last, this tracks more streams while the ready queue has capacity for them. */
  sweep(): void {
    const group = this.#group;
    const queues = new Set<TenantQueue>();
    if (this.#unswept) {
      const { streams, rest } = this.#streams.step(this.#unswept, this.#sizes.sweepRows);
      for (const stream of streams) {
        const { id, settings, first } = stream.row;
        const position = group.positionOf(stream);
        const ownLag = id < group.row.id ? group.ownLagOf(stream, position) : 0;
        if (ownLag === 0) continue;
        this.#ready.tenantOf(settings).lag += ownLag;
        if (!this.lags.has(id)) queues.add(this.#addToBacklog(id, settings, position?.offset || first));
      }
      this.#unswept = rest;
    }
    for (const queue of queues) this.#refill(queue, 0);
    let left = this.#sizes.sweepRows;
    if (!this.#unswept && this.untracked > 0)
      for (const queue of [...this.#ready.lanes()]) left -= this.#refill(queue, left);
  }
  #isSwept({ row }: Stream): boolean {
    return !this.#unswept || row.id > this.#group.row.id || row.name < this.#unswept.low;
  }

  // -------------------------------------------------------------------------------------------------------- changes

  /** `stream` is the stream after the change or, if that has removed it, before. */
  changed(stream: Stream, before: Stream | undefined, standing: Standing): void {
    const { ownLag, ownLagBefore } = standing;
    this.ownLag += ownLag - ownLagBefore;
    if (this.#isSwept(stream)) {
      this.#ready.tenantOf((before ?? stream).row.settings).lag -= ownLagBefore;
      this.#ready.tenantOf(stream.row.settings).lag += ownLag;
    }
    this.#requeue(stream, before, standing);
    invariant(this.untracked >= 0 && this.ownLag >= this.untracked, 'R76', 'a group has miscounted its lag');
    invariant(this.#ready.size <= this.lags.size, 'R76', 'a group has queued a stream that it does not track');
  }
  /** Puts a stream that has changed into its tenant queue or the backlog of that, or takes it out. */
  #requeue(stream: Stream, before: Stream | undefined, standing: Standing): void {
    const ready = this.#ready;
    const { position, lag, ownLag, isHeld, ownLagBefore, wasHeld } = standing;
    const { id, settings, first, tail } = stream.row;
    const wasTracked = this.lags.has(id);
    const wasReady = wasTracked && !wasHeld;
    const wasUntracked = ownLagBefore > 0 && !wasTracked;
    const queue = ready.queueOf(settings);
    const queueBefore = !before || before.row.settings === settings ? queue : ready.queueOf(before.row.settings);
    const stays = queueBefore === queue;
    const fits = (wasReady && stays) || this.#hasCapacityIn(queue);
    const isRetry = !!position?.backoff;
    const place = position?.place ?? 0;
    const isTracked = lag > 0 && (fits || isHeld || lag > ownLag || isRetry || place > 0);
    const isUntracked = lag > 0 && !isTracked;
    if (isTracked) this.lags.set(id, lag);
    else if (wasTracked) this.lags.delete(id);
    this.untracked += Number(isUntracked) - Number(wasUntracked);

    const isReady = isTracked && !isHeld;
    if (wasReady && !(isReady && stays)) ready.remove(queueBefore, id, !!position?.lease);
    if (isReady) ready.add(queue, id, isRetry, place);
    if (isUntracked && !(wasUntracked && stays)) {
      // A row that is new to us may come from a checkpoint, and be older than the others.
      this.#sequence = Math.max(this.#sequence + 1, tail);
      this.#addToBacklog(id, settings, before ? this.#sequence : position?.offset || first);
    }
    if (queueBefore.backlog) this.#refill(queueBefore, 0);
  }

  /** These three do what `changed` would, for a stream with one message, no routing and no letters. The sweep must be done. */
  jobAdded(id: StreamId): void {
    const queue = this.#ready.queueOf(noRouting);
    this.#addLag(1);
    if (this.#hasCapacityIn(queue)) {
      this.lags.set(id, 1);
      return this.#ready.add(queue, id, false, 0);
    }
    this.untracked++;
    this.#sequence = Math.max(this.#sequence + 1, id + 1);
    this.#addToBacklog(id, noRouting, id + 1);
  }
  jobLeased(id: StreamId): void {
    const queue = this.#ready.queueOf(noRouting);
    if (this.lags.has(id)) this.#ready.remove(queue, id, true);
    else {
      this.lags.set(id, 1);
      this.untracked--;
    }
    this.#refill(queue, 0);
  }
  jobEnded(id: StreamId, wasHeld: boolean): void {
    const queue = this.#ready.queueOf(noRouting);
    this.#addLag(-1);
    if (!this.lags.delete(id)) this.untracked--;
    else if (!wasHeld) this.#ready.remove(queue, id, false);
    this.#refill(queue, 0);
  }
  #addLag(count: number): void {
    this.ownLag += count;
    this.#ready.tenantOf(noRouting).lag += count;
  }

  // ------------------------------------------------------------------------------------------------------- backlogs

  #hasCapacityIn(queue: TenantQueue): boolean {
    return !queue.backlog && (queue.size === 0 || this.#ready.size < this.#sizes.readyStreams);
  }
  #addToBacklog(stream: StreamId, routing: Routing, since: number): TenantQueue {
    const queue = this.#ready.queueOf(routing);
    queue.backlog ??= new Backlog();
    queue.backlog.add(stream, since);
    if (queue.backlog.size > 2 * this.untracked + maxStaleEntries)
      queue.backlog = queue.backlog.filtered((id) => this.#untrackedLagOf(id, queue) > 0);
    return queue;
  }
  #untrackedLagOf(id: StreamId, queue: TenantQueue): number {
    if (this.lags.has(id)) return 0;
    const group = this.#group;
    const job = group.plainJob(id);
    if (job && job.state !== 'running') return Number(job.state === 'waiting' && isSameQueue(noRouting, queue));
    const stream = this.#streams.get(id);
    return stream && isSameQueue(stream.row.settings, queue) ? group.ownLagOf(stream, group.positionOf(stream)) : 0;
  }
  /** Tracks the next streams of a backlog: one if its queue is empty, and up to `more` while there is capacity. Returns their number. */
  #refill(queue: TenantQueue, more: number): number {
    const ready = this.#ready;
    let count = 0;
    while (queue.backlog && (queue.size === 0 || (count < more && ready.size < this.#sizes.readyStreams))) {
      const id = queue.backlog.take();
      if (queue.backlog.size === 0) queue.backlog = undefined;
      const lag = id === undefined ? 0 : this.#untrackedLagOf(id, queue);
      if (id === undefined || lag === 0) continue;
      this.lags.set(id, lag);
      this.untracked--;
      ready.add(queue, id, false, 0);
      count++;
    }
    return count;
  }
}
