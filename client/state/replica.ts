/**
 * Implements `state()` and `sendAll()`. A replica folds the events of a named stream into a state.
 *
 * - The state changes only by events read from the log, each once and in order. A replica that cannot go on fails; it never skips.
 * - A send is appended only if the stream still ends where the state that accepted it came from (optimistic concurrency).
 * - The follower and a send may read at the same time, so their pages can overlap.
 * - A state is frozen before anyone else sees it, so that neither a caller nor `reduce` can change it.
 */

import { LogError, type Outcome, withOutcome } from '../common/errors.ts';
import {
  eventsPerSnapshot,
  followerWaitMs,
  maxConflictPauseMs,
  missingPollMs,
  modificationChecks,
  repeatWindow,
} from '../common/limits.ts';
import { appendOptions, checkOptions } from '../common/options.ts';
import { Attempts } from '../connection/attempts.ts';
import type { ReplyHeaders } from '../connection/request.ts';
import type { InContext } from '../runtime/asyncContext.ts';
import { deadlineOf, withOneDeadline } from '../runtime/deadline.ts';
import { isBytes } from '../runtime/realms.ts';
import { onAbort, sleep, within } from '../runtime/waiting.ts';
import { appendAll, hashOf, isOvertaken, noOffset, type StreamSource, unreachedOffset } from '../streams/calls.ts';
import { type Page, readPages } from '../streams/reader.ts';
import type { Append, AppendOptions, CallOptions, Command, Logic, Replica, StreamReadOptions } from '../types.ts';
import { json } from '../values/codec.ts';
import { exact } from '../values/exact.ts';
import { Snapshots } from './snapshots.ts';
import { differenceOf, frozen, modifies } from './states.ts';
import { Subscribers, throwIfFailed } from './subscribers.ts';

/** What a send appends, and the state that this leads to. */
type Decision<S> = readonly [Append, S];

export class StreamReplica<S, E> implements Replica<S, E> {
  readonly #source: StreamSource;
  readonly #stream: string;
  readonly #logic: Logic<S, E>;
  readonly #ttlSeconds: number | undefined;
  /** A send may read the events of others, so all events are folded in the async context that has opened the replica (R120). */
  readonly #inContext: InContext;
  /** Aborts when the replica is closed or fails. The reason is the error that later sends reject with. */
  readonly #ended = new AbortController();
  readonly #subscribers: Subscribers<S>;
  #state: S;
  #offset = noOffset;
  /** The headers of the first page, which identify the log and the stream. */
  #origin: ReplyHeaders | undefined;
  #eventsSinceSnapshot = 0;
  readonly #snapshots: Snapshots<S> | undefined;
  #checksLeft = modificationChecks;
  /** Resolves when all sends so far have settled. */
  #queue: unknown;
  /** Ends the wait for the next page. The follower waits only while the stream is missing, and a send only while it is not. */
  #wake: (() => void) | undefined;

  constructor(source: StreamSource, stream: string, logic: Logic<S, E>, ttlSeconds?: number) {
    if (stream.endsWith('*')) throw new TypeError('a replica needs one stream, not a prefix');
    this.#source = source;
    this.#stream = stream;
    this.#logic = logic;
    this.#ttlSeconds = ttlSeconds;
    this.#inContext = source.runtime.captureContext();
    this.#subscribers = new Subscribers(source.runtime, this.#ended.signal);
    this.#state = frozen(logic.initial);
    if (logic.version !== undefined)
      this.#snapshots = new Snapshots({ ...source, closing: this.#ended.signal }, stream, logic as Logic<S, never>);
    const unsubscribe = onAbort(source.closing, () => this.close());
    onAbort(this.#ended.signal, unsubscribe);
  }

  /** Resolves when the replica is up to date, and leaves it following. */
  async open(): Promise<this> {
    const saved = await this.#snapshots?.load();
    if (saved) ({ state: this.#state, offset: this.#offset, headers: this.#origin } = saved);
    await this.#read(false).catch((error) => {
      this.close();
      throw error;
    });
    this.#follow().catch(() => {}); // Subscribers and later sends get the error.
    return this;
  }

  get state(): S {
    throwIfFailed(this.#ended.signal);
    return frozen(this.#state);
  }
  get offset(): string {
    return this.#offset;
  }

  async send(command: Command<S, E>, options: AppendOptions = {}): Promise<S> {
    const [state] = await StreamReplica.sendAll(this.#source, [[this, command]], options);
    return state as S;
  }

  subscribe(changed: (state: S) => void, failed?: (error: Error) => void): () => void {
    return this.#subscribers.add(changed, failed);
  }

  close(): void {
    this.#ended.abort(new LogError('CLOSED', 'the replica was closed', { outcome: 'not_done' }));
  }

  /** Resolves with each replica's state directly after its event. */
  static sendAll<S, E>(
    source: StreamSource,
    sends: readonly (readonly [Replica<S, E>, Command<S, E>])[],
    options: AppendOptions,
  ): Promise<S[]> {
    const { key, signal } = checkOptions('send', options, appendOptions);
    const replicas = sends.map(([replica]) => {
      const own = replica as StreamReplica<S, E>;
      if (own.#source.nodes === source.nodes) return own;
      throw new TypeError('the replica belongs to another client');
    });
    const commands = sends.map(([, command]) => command);
    const { runtime } = source;
    const bounds = withOneDeadline(source, options);
    /** A wait must leave time for the call that follows it. */
    const shortened = (ms: number): number => Math.min(ms, bounds.timeoutMs / 2);
    const catchUp = (some: typeof replicas, outcome: Outcome | undefined): Promise<unknown> =>
      Promise.all(some.map((replica) => replica.#read(false, bounds))).catch((error) => {
        throw withOutcome(error, outcome);
      });

    // The same key may be used for sends to other streams.
    const keyed =
      key === undefined ? {} : { key: `${key}@${hashOf(`${replicas.map((each) => each.#stream).sort()}`)}` };
    const append = (appends: readonly Append[]): Promise<string[] | LogError> =>
      appendAll(source, appends, { ...bounds, ...keyed }).catch((error: LogError) => error);
    /**
     * Resolves with the newest states if a send with this key is committed. A repeat expects a later offset than the first send did,
     * so nodes take it for another write. They also say KEY_REUSED while a write that they refuse is in flight, so we ask twice.
     */
    const repeated = async (): Promise<S[] | undefined> => {
      const probe = replicas.map((each) => ({ stream: each.#stream, values: [null], expected: unreachedOffset }));
      for (const isLast of [false, true]) {
        const refusal = (await append(probe)) as LogError;
        if (/^(OFFSET|STREAM)_/.test(refusal.code)) break;
        if (refusal.code !== 'KEY_REUSED') throw refusal;
        await catchUp(replicas, 'unknown');
        if (!isLast) continue;
        for (const [i, each] of replicas.entries())
          if (!(await each.#hasRecently(commands[i] as Command<S, E>, bounds))) throw refusal;
        return replicas.map((each) => frozen(each.#state));
      }
      return undefined;
    };

    /** The state may refuse an event only because an earlier attempt has appended it. */
    const repeatedOr = async (refusal: unknown): Promise<S[]> =>
      (key !== undefined && (await repeated())) || Promise.reject(refusal);
    const outcomeSoFar = key === undefined ? 'not_done' : 'unknown';

    const readUpTo = async (offsets: readonly string[]): Promise<void> => {
      const behind = (): typeof replicas => replicas.filter((replica, i) => replica.#offset < (offsets[i] as string));
      const waitMs = shortened(followerWaitMs);
      await Promise.all(behind().map((replica) => replica.#offset !== noOffset && replica.#nextPage(waitMs)));
      await catchUp(behind(), 'done');
    };

    // A send joins all its queues at once, so two sends can never wait for each other.
    const turn = Promise.all(replicas.map((replica) => replica.#queue));
    const run = async (): Promise<S[]> => {
      const tries = new Attempts('write');
      // In a handler, the send must not be decided on a state that lacks the results of earlier messages.
      const ownResults = replicas.map((replica) => runtime.handlerReads?.getStore()?.(replica.#stream));
      if (!(await deadlineOf(source, bounds).wait(Promise.all([turn, ...ownResults]), signal)))
        throw signal?.aborted ? tries.aborted(signal.reason) : tries.late;
      for (let round = 0; ; round++) {
        let decisions: Decision<S>[];
        try {
          decisions = replicas.map((replica, i) => replica.#decide(commands[i] as Command<S, E>));
        } catch (error) {
          if (round > 0) return repeatedOr(error); // The state was up to date during this call, so the refusal stands.
          await catchUp(replicas, outcomeSoFar);
          continue;
        }
        const appends = decisions.map(([each]) => each);
        const result = await append(appends);
        if (Array.isArray(result)) {
          await readUpTo(result);
          return decisions.map(([, state]) => state);
        }
        const isReused = result.code === 'KEY_REUSED';
        const states = isReused && (await repeated());
        if (states) return states;
        // An attempt just before the deadline would only leave the outcome unknown.
        if (!(isOvertaken(result) || isReused) || bounds.timeoutMs < 2 * maxConflictPauseMs) throw result;
        for (const [i, replica] of replicas.entries())
          if (replica.#stream === result.stream) replica.#checkTail(result.tail, appends[i]?.expected as string);
        await catchUp(replicas, result.outcome);
        await sleep(runtime, shortened(runtime.random() * Math.min(2 ** (round + 1), maxConflictPauseMs)), signal);
      }
    };
    const sending = run();
    const settled = runtime.detached(() => Promise.allSettled([turn, sending]).then(() => {}));
    for (const replica of replicas) replica.#queue = settled;
    return sending;
  }

  #decide(command: Command<S, E>): Decision<S> {
    this.#ended.signal.throwIfAborted();
    const state = this.state;
    const stream = this.#stream;
    const made = typeof command === 'function' ? (command as (state: S) => E)(state) : command;
    const event = asRead(made);
    if (this.#logic.accepts && !this.#logic.accepts(state, event))
      throw new LogError('EVENT_REFUSED', `${stream} does not accept the event`, { outcome: 'not_done', stream });
    const append = { stream, values: [made], expected: this.#offset, keep: true, ttlSeconds: this.#ttlSeconds };
    return [append, frozen(this.#reduce(state, event))];
  }

  /** A `reduce` that returns its argument has either ignored the event or modified the state. Only the first few are checked. */
  #reduce(state: S, event: E): S {
    const next = this.#logic.reduce(state, event);
    const isSuspect = next === state && typeof state === 'object' && this.#checksLeft-- > 0;
    if (isSuspect && modifies(state, (copy) => this.#logic.reduce(copy, event)))
      this.#fail('REDUCE_FAILED', 'reduce modifies its argument; it must return a new state instead');
    return next;
  }

  /** Whether an earlier send of this command may be among the newest events. There is no telling what a function made then. */
  async #hasRecently(command: Command<S, E>, options: CallOptions): Promise<boolean> {
    if (typeof command === 'function') return true;
    const event = asRead(command);
    for await (const { messages } of this.#pages({ ...options, last: repeatWindow }))
      if (messages.some(({ value }) => !differenceOf(value, event))) return true;
    return false;
  }

  #nextPage(ms: number): Promise<void> {
    const page = new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    return within(this.#source.runtime, ms, page, this.#ended.signal);
  }

  /** Ends when the stream or the replica is closed, and rejects when the replica fails. */
  async #follow(): Promise<void> {
    do if (this.#offset === noOffset) await this.#nextPage(missingPollMs);
    while (!(await this.#read(true)));
  }

  /** Folds what the stream has now, and with `follows` all that comes later. Returns false if the stream does not exist yet. */
  async #read(follows: boolean, options?: CallOptions): Promise<boolean> {
    const { signal } = this.#ended;
    let after = this.#offset;
    try {
      for await (const page of this.#pages({ ...options, after }, follows)) {
        this.#checkTail(page.next, after);
        const before = page.messages[0]?.offset;
        // The offset of a stream without events of its own is at most its id.
        if (
          before &&
          mayCrossRescue(after, before) &&
          Number.parseInt(after, 10) > Number(page.headers.get('stream-id'))
        )
          await this.#checkPrevious(after, { ...(follows && { timeoutMs: Infinity }), ...options, before });
        this.#inContext(() => this.#fold(page));
        after = page.next;
      }
    } catch (error) {
      const { code, message } = error as LogError;
      if (code === 'STREAM_NOT_FOUND' && after === noOffset) return false;
      // A send that cannot reach the cluster leaves the replica intact. The follower retries outages without end.
      if (follows || /^STREAM_|_GONE|_REPLACED/.test(code)) this.#fail(code, message, error);
      throw signal.aborted ? signal.reason : error;
    }
    return true;
  }

  #pages(options: StreamReadOptions, follows = false): AsyncIterable<Page<E>> {
    return readPages({ ...this.#source, closing: this.#ended.signal }, this.#stream, options, follows);
  }

  #fold({ messages, next, headers }: Page<E>): void {
    this.#origin ??= headers;
    if (headers.get('stream-id') !== this.#origin.get('stream-id'))
      this.#fail('STREAM_REPLACED', 'the stream was replaced');
    for (const { offset, value } of messages) {
      if (offset <= this.#offset) continue;
      try {
        this.#state = this.#reduce(this.#state, exact(value));
      } catch (error) {
        this.#fail('REDUCE_FAILED', `reduce threw ${error}`, error, offset);
      }
      this.#offset = offset;
      this.#eventsSinceSnapshot++;
      this.#subscribers.notify(() => frozen(this.#state));
    }
    if (next > this.#offset) this.#offset = next; // An empty stream has a tail too.
    this.#wake?.();
    this.#wake = undefined; // It would keep its sender's async context alive.
    if (this.#eventsSinceSnapshot < eventsPerSnapshot || !headers.has('stream-up-to-date')) return;
    this.#eventsSinceSnapshot = 0;
    this.#snapshots?.save({ state: frozen(this.#state), offset: this.#offset, headers }, this.#ttlSeconds);
  }

  /** A tail goes back only when a rescue has lost events that the state already includes. */
  #checkTail(tail: string | undefined, offset: string): void {
    if (tail && tail < offset) this.#fail('STREAM_REPLACED', `the stream was cut back to ${tail}`);
  }

  /** New events hide that a tail went back, so this checks that the event before them is still the one at `offset`. */
  async #checkPrevious(offset: string, options: StreamReadOptions): Promise<void> {
    try {
      for await (const { messages } of this.#pages({ ...options, last: 1 }))
        this.#checkTail(messages[0]?.offset ?? noOffset, offset);
    } catch (error) {
      // A stream may be truncated right up to the replica's offset, which leaves nothing to compare.
      if ((error as LogError).code !== 'OFFSET_GONE') throw error;
    }
  }

  /** Throws the reason for which the replica has ended, which may be an earlier one. */
  #fail(code: string, reason: string, cause?: unknown, offset = this.#offset): never {
    const { signal } = this.#ended;
    const stream = this.#stream;
    if (!signal.aborted) {
      const message = `the replica of ${stream} failed at offset ${offset}: ${reason}`;
      this.#ended.abort(new LogError(code, message, { outcome: 'not_done', stream, cause }));
      this.#source.nodes.notice(message, signal.reason);
    }
    throw signal.reason;
  }
}

/** After a rescue, offsets continue at a higher multiple of a billion (R42). Their first seven digits count the billions. */
const mayCrossRescue = (from: string, to: string): boolean => !to.startsWith(from.slice(0, 7));

/** An event is tried as readers will get it. Otherwise one with a Date, say, could pass at its sender and fail every replica. */
const asRead = <E>(event: E): E => (isBytes(event) ? event : JSON.parse(json().encode(event)));
