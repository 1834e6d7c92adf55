/**
 * A consumer group, with what follows from its positions: its lag, and the streams that it can lease.
 *
 * A group may lag on millions of streams, so it *tracks* only some thousand in memory, and counts the others. A sweep over its streams
 * finds those when there is room again. A stream with a lease, a back-off, a pause, a replayed letter or a kept place
 * is always tracked if it has lag.
 *
 * A stream's *own lag* is the number of its messages after the group's position. Its *lag* also counts the letters that wait in it.
 * A position is *held* if it has a lease, a back-off or a pause.
 *
 * Invariants, over the streams that this node knows (R49):
 * - `#held` has exactly the held positions, and `leased`, `backingOff`, `postponed` and `paused` count those of each kind.
 * - Each stream with lag is either in `#lags`, with that lag, or counted in `untracked`. No other stream is in either.
 * - `#ready` has exactly the streams that are in `#lags` and not in `#held`. So a stream has at most one lease at a time.
 * - `#counts.lag` is the sum of the own lags, none of which is negative.
 *
 * Nodes may differ in which streams they track, and in the order of `#ready`. They agree on all counts but `untracked`.
 */
import { invariant } from '../logicalLog.ts';
import type { StreamSizes } from '../streams/limits.ts';
import { atTailOf, type Stream } from '../streams/packing.ts';
import type { StreamId } from '../streams/rows.ts';
import { type NameRange, nextAfter, rangeBelow, type StreamMap } from '../streams/streamMap.ts';
import { Letters, type LettersRow } from './letters.ts';
import { type ReadyImage, ReadyQueue } from './readyQueue.ts';
import { deadLettersOf, type GroupRow, type Point, type Position, startOf } from './rows.ts';

const nothingReady = new ReadyQueue();
const isHeld = ({ lease, isBackingOff, isPaused }: Position): boolean => !!lease || !!isBackingOff || isPaused;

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
}

export class Group {
  row: GroupRow;
  /** If set, the group has no positions in the streams that nobody has written to since its creation, and is at their tails. */
  isFromNow = false;
  letters: Letters;
  readonly #streams: StreamMap;
  readonly #sizes: StreamSizes;
  readonly #deadLetters: string;
  readonly #held: Map<StreamId, Position>;
  readonly #lags: Map<StreamId, number>;
  readonly #ready: ReadyQueue;
  readonly #counts = { lag: 0, untracked: 0, leased: 0, backingOff: 0, postponed: 0, paused: 0 };
  #unswept: NameRange | null = null;
  #handled = 0;

  /** With `source`, this is a copy of that group. */
  constructor(row: GroupRow, streams: StreamMap, sizes: StreamSizes, source?: Group) {
    this.row = row;
    this.#streams = streams;
    this.#sizes = sizes;
    this.#deadLetters = deadLettersOf(row.name);
    this.#held = new Map(source?.held);
    this.#lags = new Map(source?.lags);
    this.#ready = new ReadyQueue(source ? source.#ready : undefined);
    this.letters = new Letters(source?.letters.row);
    if (!source) return;
    this.isFromNow = source.isFromNow;
    this.#counts = { ...source.#counts };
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
    };
  }
  /** Call this only on a new group. */
  load(image: GroupImage): void {
    this.isFromNow = image.isFromNow;
    this.#counts.lag = image.ownLag;
    this.#counts.untracked = image.untracked;
    this.letters = new Letters(image.letters);
    for (const position of image.held) {
      this.#held.set(position.stream, position);
      this.#countHeld(position, 1);
    }
    for (const [i, id] of image.tracked.entries()) this.#lags.set(id, image.lags[i] as number);
    this.#ready.load(image.ready);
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
  get pausedStreams(): number {
    return this.#counts.paused;
  }
  /** The positions that have a lease, a back-off or a pause. */
  get held(): ReadonlyMap<StreamId, Position> {
    return this.#held;
  }
  /** The lag of each tracked stream. */
  get lags(): ReadonlyMap<StreamId, number> {
    return this.#lags;
  }
  /** The tracked streams that have unacknowledged messages, and are not held. */
  get ready(): Omit<ReadyQueue, 'add' | 'remove' | 'load'> {
    return this.row.isPaused ? nothingReady : this.#ready;
  }
  /** The number of such streams, tracked or not. */
  get readyCount(): number {
    return this.row.isPaused ? 0 : this.#ready.size + this.#counts.untracked;
  }
  get #range(): NameRange {
    const { streams } = this.row;
    return streams.endsWith('*') ? rangeBelow(streams.slice(0, -1)) : { low: streams, high: nextAfter(streams) };
  }

  positionIn(id: StreamId): Position {
    const held = this.#held.get(id);
    if (held) return held;
    const stream = this.#streams.get(id);
    return (stream && this.positionOf(stream)) ?? startOf(this.row.id, id);
  }
  /** Undefined if the group is still at the stream's start. */
  positionOf({ row, positions }: Stream): Position | undefined {
    const { id } = this.row;
    for (const position of positions) if (position.group === id) return position;
    const isPassed = this.isFromNow && row.count > 0 && row.tail < id && !row.isDeleted;
    return isPassed && row.name !== this.#deadLetters ? atTailOf(id, row) : undefined;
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
    const { count, withMessages } = this.#streams.totalsOf(this.#range);
    Object.assign(this.#counts, { lag: count, untracked: withMessages });
    this.sweep();
  }
  /** Counts the lag of a group that a starting node finds in a checkpoint. */
  recount(): void {
    for (const stream of [...this.#streams.within(this.#range)]) this.changed(undefined, stream);
  }

  get needsSweep(): boolean {
    return this.#counts.untracked > 0 && this.#ready.size < this.#sizes.readyStreams;
  }
  /** Takes one step, if there is room to track more streams. */
  sweep(): void {
    if (!this.needsSweep) return;
    const { streams, rest } = this.#streams.step(this.#unswept ?? this.#range, this.#sizes.sweepRows);
    this.#unswept = rest;
    const untracked = streams.filter((stream) => this.lagOf(stream) > 0 && !this.#lags.has(stream.row.id));
    for (const stream of untracked.sort((a, b) => a.row.id - b.row.id)) this.changed(stream, stream, true);
  }

  /** Call this for every change to one of its streams, or to the letters that wait in it. */
  changed(before: Stream | undefined, after: Stream | undefined, mustTrack = false): void {
    const counts = this.#counts;
    const { id } = (after ?? (before as Stream)).row;
    const position = after && this.positionOf(after);
    const ownLagBefore = before ? this.#ownLagOf(before, this.positionOf(before)) : 0;
    const ownLag = after ? this.#ownLagOf(after, position) : 0;
    const lag = after && !after.row.isDeleted ? ownLag + this.letters.countWaitingIn(id) : 0;
    invariant(ownLag >= 0, 'R53', "a group's position lies beyond the tail of its stream");
    counts.lag += ownLag - ownLagBefore;

    const heldBefore = this.#held.get(id);
    const held = position && isHeld(position) ? position : undefined;
    if (heldBefore) this.#countHeld(heldBefore, -1);
    if (held) this.#countHeld(held, 1);
    if (held) this.#held.set(id, held);
    else if (heldBefore) this.#held.delete(id);

    const wasTracked = this.#lags.has(id);
    const wasReady = wasTracked && !heldBefore;
    const hasRoom = wasReady || this.#ready.size < this.#sizes.readyStreams;
    const isRetry = !!position?.backoff;
    const place = position?.place ?? 0;
    const isTracked = lag > 0 && (hasRoom || mustTrack || !!held || lag > ownLag || isRetry || place > 0);
    if (isTracked) this.#lags.set(id, lag);
    else if (wasTracked) this.#lags.delete(id);
    if (ownLagBefore > 0 && !wasTracked) counts.untracked--;
    if (lag > 0 && !isTracked) counts.untracked++;

    if (isTracked && !held) this.#ready.add(id, isRetry, place);
    else if (wasReady) this.#ready.remove(id);
    invariant(counts.untracked >= 0 && counts.lag >= counts.untracked, 'R76', 'a group has miscounted its lag');
    invariant(this.#ready.size <= this.#lags.size, 'R76', 'a group has queued a stream that it does not track');
  }
  #countHeld(position: Position, sign: 1 | -1): void {
    if (position.lease) this.#counts.leased += sign;
    if (position.isBackingOff) this.#counts.backingOff += sign;
    if (position.isBackingOff === 'forArchive') this.#counts.postponed += sign;
    if (position.isPaused) this.#counts.paused += sign;
  }

  /** Call this before the group's position in a stream is replaced. `finished` is a replayed letter that it has handled. */
  move(stream: Stream | undefined, { count }: Position, finished: Point | undefined): void {
    if (finished) this.letters.finish(finished);
    if (stream) this.#handled += finished ? 1 : count - (this.positionOf(stream)?.count ?? 0);
  }

  take(letters: LettersRow): void {
    this.#refresh(this.letters.take(letters));
  }
  replaceLetters(row?: LettersRow): void {
    const before = [...this.letters.waiting.keys()];
    this.letters = new Letters(row);
    this.#refresh([...before, ...this.letters.waiting.keys()]);
  }
  /** Call this before a stream is deleted. */
  forgetLettersOf(stream: StreamId): void {
    if (stream === this.letters.stream) this.replaceLetters();
    else this.letters.reopenWaitingIn(stream);
  }
  #refresh(ids: readonly StreamId[]): void {
    for (const stream of ids.flatMap((id) => this.#streams.get(id) ?? [])) this.changed(stream, stream);
  }
}
