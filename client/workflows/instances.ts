/** Reads the instances of one workflow, and writes their steps. Whoever has an event decides the step, and writes it with its effects. */

import { LogError } from '../errors.ts';
import { maxConflictPauseMs, maxLast } from '../limits.ts';
import { byteLength } from '../messages/write.ts';
import { sleep } from '../runtime/waiting.ts';
import { appendAll, isOvertaken, jsonType, noOffset, type StreamSource, write } from '../streams/calls.ts';
import { listings } from '../streams/listings.ts';
import { readStream } from '../streams/reader.ts';
import type { Append, AppendOptions, CallOptions, Envelope, StreamReadOptions } from '../types.ts';
import { groupPathOf } from '../workers/groupCalls.ts';
import { adopting } from './adoption.ts';
import { cancellationsOf, fitsInOneWrite, tasksOf, timersOf } from './dispatch.ts';
import { type Fold, History } from './history.ts';
import { causeOf, type Instance, inProgress, isLegacy } from './instance.ts';
import { isEvent, isOfTimer, type Message } from './messages.ts';
import { RecentInstances } from './recentInstances.ts';
import { isAnchor } from './records.ts';
import type { StateRecord } from './types.ts';

/** With a name of 50 characters, this leaves room for the names of the tasks' streams. */
export const maxIdBytes = 150;

export const workflowNameError = (name: string): string | null =>
  /^[a-z\d][\w-]{0,49}$/i.test(name) && !['tasks', 'dead', 'snapshots'].includes(name)
    ? null
    : 'the name of a workflow has 1 to 50 letters, digits, "_" or "-", and is not tasks, dead or snapshots';

/** The options for the next request of a call, whose deadline covers all its requests. */
export type Bounds = () => CallOptions;

/** The messages to append, and the instance after them. */
export interface Decision {
  readonly messages: readonly Message[];
  readonly instance: Instance;
}

export const isMissing = (error: unknown): boolean => /^STREAM_(NOT_FOUND|GONE)$/.test(Object(error).code);
export const lacksRight = (error: unknown): boolean => /^(RIGHT_MISSING|TOKEN_)/.test(Object(error).code);

export const notStarted = (stream: string): LogError =>
  new LogError('STREAM_NOT_FOUND', `${stream} has not been started, or has been deleted`, {
    outcome: 'not_done',
    stream,
  });

export class Instances {
  readonly source: StreamSource;
  readonly name: string;
  readonly recent: RecentInstances;
  readonly #fold: Fold;
  /** A task's stream would expire unhandled if its group did not exist. */
  #hasTaskGroup = false;
  /** A token may have the right to write only the instances. Its events are appended without a record, and the group records them. */
  #mayStartTasks = true;

  constructor(source: StreamSource, name: string, fold: Fold) {
    const fault = workflowNameError(name);
    if (fault) throw new TypeError(fault);
    this.source = source;
    this.name = name;
    this.recent = new RecentInstances(source.runtime);
    this.#fold = fold;
  }

  streamOf(id: string): string {
    if (typeof id !== 'string' || byteLength(id) > maxIdBytes)
      throw new TypeError(`the id of an instance must be a string of at most ${maxIdBytes} bytes`);
    if (/[*\p{Cc}\p{Cs}]|(^|\/)\.{0,2}(\/|$)/u.test(id))
      throw new LogError('STREAM_NAME_INVALID', `${JSON.stringify(id)} is not the id of an instance`, {
        outcome: 'not_done',
        hint: 'An id has no "*" or control characters, and no part between slashes is empty, "." or "..".',
      });
    return `${this.name}/${id}`;
  }

  boundsOf({ signal, timeoutMs = this.source.timeoutMs }: CallOptions = {}): Bounds {
    const { runtime, closing } = this.source;
    if (closing.aborted) throw new LogError('CLOSED', 'the client was closed', { outcome: 'not_done' });
    const until = runtime.now() + timeoutMs;
    return () => ({ ...(signal && { signal }), timeoutMs: until - runtime.now() });
  }

  // -------------------------------------------------------------------------------------------------------- reading

  /** Reads the instance from its last whole record on, or brings a known history up to date. A missing one has an empty history. */
  async read(stream: string, bounds: Bounds, known?: History): Promise<History> {
    try {
      if (known && known.offset !== noOffset && (await this.#catchUp(stream, bounds, known))) return known;
      const { history, messages } = await this.#readBack(stream, bounds);
      if (history.start && isLegacy({ run: `${history.start.run}` }))
        await this.#adopt(stream, bounds, history, messages);
      return history;
    } catch (error) {
      if (known && Object(error).code === 'OFFSET_GONE') return this.read(stream, bounds);
      if (isMissing(error)) return new History(this.#fold);
      throw error;
    }
  }

  /** Like `read`, for a worker. It reads nothing if it knows the instance up to `offset` already. */
  async readRecent(stream: string, bounds: Bounds, offset?: string): Promise<History> {
    const known = this.recent.get(stream);
    if (known && offset !== undefined && known.offset >= offset) return known;
    const history = await this.read(stream, bounds, known);
    this.recent.set(stream, history);
    return history;
  }

  async messagesOf<V = Message>(stream: string, options: StreamReadOptions): Promise<Envelope<V>[]> {
    const messages: Envelope<V>[] = [];
    for await (const message of readStream<V>(this.source, stream, options, false)) messages.push(message);
    return messages;
  }

  /** Resolves with false if the stream has been deleted since, and a late outcome or another program has created it again. */
  async #catchUp(stream: string, bounds: Bounds, history: History): Promise<boolean> {
    const messages = await this.messagesOf(stream, { ...bounds(), after: history.offset });
    const [first] = messages;
    if (first && mayCreateStream(Object(first.value))) {
      const earlier = await this.messagesOf(stream, { ...bounds(), last: 1, before: first.offset });
      if (earlier.length === 0) return false;
    }
    for (const message of messages) history.add(message);
    return true;
  }

  async #readBack(
    stream: string,
    bounds: Bounds,
  ): Promise<{ readonly history: History; readonly messages: Envelope<Message>[] }> {
    let messages: Envelope<Message>[] = [];
    for (let last = 2; ; last = Math.min(8 * last, maxLast)) {
      const page = await this.messagesOf(stream, { ...bounds(), last, before: messages[0]?.offset });
      messages = page.concat(messages);
      const isAll = page.length < last;
      if (!isAll && !page.some(({ value }) => isAnchor(value))) continue;
      const history = new History(this.#fold);
      for (const message of messages) history.add(message);
      if (isAll || history.hasBeginning) return { history, messages };
    }
  }

  /** The last state that a worker has reported for the instance, if we may read it. */
  async reportedStateOf(stream: string, bounds: Bounds): Promise<StateRecord | undefined> {
    const [last] = await this.messagesOf<StateRecord>(`snapshots/${stream}`, { ...bounds(), last: 1 }).catch((error) =>
      isMissing(error) || lacksRight(error) ? [] : Promise.reject(error),
    );
    return Array.isArray(last?.value?.tasks) ? last.value : undefined;
  }

  async #adopt(
    stream: string,
    bounds: Bounds,
    history: History,
    messages: readonly Envelope<Message>[],
  ): Promise<void> {
    const [state, timers] = await Promise.all([
      this.reportedStateOf(stream, bounds),
      listings.listTimers<Message>(this.source, stream, bounds()),
    ]);
    const newer = await this.messagesOf(stream, { ...bounds(), after: history.offset });
    for (const message of newer) history.add(message);
    const events = [...messages, ...newer].filter(({ value }) => isEvent(Object(value)));
    const tail = events.at(-1)?.offset as string;
    // A restore from a backup changes the offsets. The state of an instance that had finished is still its last.
    const isRestored = state && !events.some(({ offset }) => offset === state.offset);
    const hasFinished = state?.status === 'done' && state.tasks.length === 0 && events.length > 1;
    const evidence = {
      tail,
      state: isRestored && hasFinished ? { ...state, offset: tail } : state,
      timers: timers.map(({ value }) => Object(value)),
    };
    history.fold = adopting(this.#fold, evidence);
  }

  // -------------------------------------------------------------------------------------------------------- writing

  decide(history: History, messages: readonly Message[]): Decision {
    return { messages, instance: history.after(messages, this.source.runtime.now()) as Instance };
  }

  /** The write of a step: its messages, its record, its timers and its tasks. It succeeds only at the tail that the history knows. */
  appendsOf(stream: string, history: History, { messages, instance }: Decision): Append[] {
    const before = history.recorded?.run === instance.run ? history.recorded : null;
    const recordedCount = before?.count ?? -1;
    const effects = inProgress(instance);
    const begun = effects.filter(({ since = 0 }) => since > recordedCount);
    const isDeferred = isLegacy(instance) || !fitsInOneWrite(begun);
    const started = isDeferred ? [] : begun;
    // The group sees the earlier events of a legacy instance one by one.
    const lastEvent = isEvent(messages.at(-1) ?? {}) ? instance.count - 1 : undefined;
    const deferredAfter = isLegacy(instance) ? lastEvent : isDeferred ? recordedCount : undefined;

    // The delays of our own events count from this write, on the leader's clock.
    const firstOwn = instance.count + 1 - messages.filter(isEvent).length;
    const timers = timersOf(instance, started, ({ since = 0, delayMs, dueAt }) =>
      since >= firstOwn ? { afterMs: delayMs } : { at: new Date(dueAt) },
    );
    const pending = new Set(effects.filter(({ kind }) => kind === 'timer').map(({ id }) => id));
    const ended = inProgress(before).filter(({ kind, id }) => kind === 'timer' && !pending.has(id));
    const cancellations = cancellationsOf(ended.map((timer) => causeOf(instance, timer)));
    const values = history.withRecord(messages, instance, deferredAfter);
    return [
      { stream, values, expected: history.offset, keep: true, timers: { ...cancellations, ...timers } },
      ...tasksOf(stream, instance, started),
    ];
  }

  /**
   * Writes what `choose` decides. After a conflict it reads on, and asks again. Resolves with the instance directly after the write, or
   * with undefined if there was nothing to write.
   */
  async update(
    stream: string,
    known: History,
    bounds: () => AppendOptions,
    choose: (history: History) => Decision | undefined,
  ): Promise<Instance | undefined> {
    const { runtime } = this.source;
    for (let history = known, round = 0; ; round++) {
      const decision = choose(history);
      if (!decision) return undefined;
      try {
        await this.#write(stream, history, bounds, decision);
        return decision.instance;
      } catch (error) {
        // An attempt just before the deadline would only leave the outcome unknown.
        if (!isOvertaken(error as LogError) || (bounds().timeoutMs as number) < 2 * maxConflictPauseMs) throw error;
      }
      if (round > 0) await sleep(runtime, runtime.random() * Math.min(2 ** round, maxConflictPauseMs), bounds().signal);
      history = await beforeWriting(this.read(stream, bounds, history), bounds().key);
    }
  }

  /** Records the events that have no record yet. */
  record(stream: string, history: History, bounds: Bounds): Promise<Instance | undefined> {
    return this.update(stream, history, bounds, (now) =>
      now.hasUnrecorded && now.current ? this.decide(now, []) : undefined,
    );
  }

  async #write(stream: string, history: History, bounds: () => AppendOptions, decision: Decision): Promise<unknown> {
    const { source } = this;
    // The history may move on while we wait.
    const unrecorded = { stream, values: decision.messages, expected: history.offset, keep: true };
    const appends = this.appendsOf(stream, history, decision);
    const hasTasks = appends.length > 1;
    const hasEvents = decision.messages.length > 0;
    if (hasTasks && hasEvents && !this.#mayStartTasks) return appendAll(source, [unrecorded], bounds());
    try {
      if (hasTasks && !this.#hasTaskGroup) await beforeWriting(this.#createTaskGroup(bounds()));
      const written = this.recent.writing(history, appends);
      return written(await appendAll(source, appends, bounds()));
    } catch (error) {
      if (!lacksRight(error) || !hasTasks || !hasEvents) throw error;
      this.#mayStartTasks = false;
      return appendAll(source, [unrecorded], bounds());
    }
  }

  async #createTaskGroup(options: CallOptions): Promise<void> {
    const body = JSON.stringify({ streams: `tasks/${this.name}/*`, tries: 0 });
    await write(this.source, options, {
      call: (tryMs) => ({
        path: `${groupPathOf(`${this.name}.tasks`)}?timeout=${tryMs}`,
        method: 'PUT',
        headers: jsonType,
        body,
      }),
      read: ({ response }) => response.json(),
    });
    this.#hasTaskGroup = true;
  }
}

/** A record is written only to a stream that exists, and the timers of a stream are deleted with it. */
const mayCreateStream = ({ $step, type }: Message): boolean => !$step && !(typeof type === 'string' && isOfTimer(type));

/** If a request fails before the event is written, the caller may safely send it again. With a key, an earlier call may have written it. */
export const beforeWriting = <T>(request: Promise<T>, key?: string): Promise<T> =>
  request.catch((error) => {
    throw error instanceof LogError
      ? new LogError(error.code, error.message, {
          ...error,
          cause: error.cause,
          outcome: key === undefined ? 'not_done' : 'unknown',
        })
      : error;
  });
