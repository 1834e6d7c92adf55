/**
 * Runs the instances of a workflow, with two consumer groups. Whatever they write goes with an acknowledgement, and so is written once.
 *
 *   NAME/ID --the group NAME--> timers in NAME/ID, and a stream for each task --the group NAME.tasks--> its outcome in NAME/ID
 *
 * A task's message only names its effect. The worker gets the rest from the fold, which also says whether it is still wanted.
 * The state after each event goes to `snapshots/NAME/ID`, for readers that have no machine, such as the dashboard.
 */

import { type AnyStateMachine, createActor, toPromise } from 'xstate';
import { isRetryLater } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { repeat } from '../runtime/waiting.ts';
import type { Append, Consumer, Delivery, Session } from '../types.ts';
import { reasonOf } from '../workers/reasons.ts';
import { type Effect, fold, type Instance, inProgress, isOver, startType, storedError } from './fold.ts';
import type { StateRecord, Task, WorkOptions } from './types.ts';

export interface Workflow {
  readonly runtime: Runtime;
  readonly log: Session<unknown>;
  readonly name: string;
  readonly finishedTtlSeconds: number | undefined;
  /** Throws if this process has no machine of that version. */
  machineOf(version: unknown): AnyStateMachine;
}

type TaskEffect = Exclude<Effect, { kind: 'timer' }>;
interface TaskMessage {
  readonly cause: string;
  readonly kind: TaskEffect['kind'];
  readonly name: string;
  /** How often it has asked to be run again later. */
  readonly retries: number;
}
/** An instance after the event at this offset. */
interface Point {
  readonly instance: Instance | null;
  readonly offset: string;
}

const beginning: Point = { instance: null, offset: '-1' };
const maxRemembered = 2_000;
/** A task learns within about this time that it is no longer wanted. */
const staleMs = 1_000;
const retryMs = 5_000;
const taskTtlSeconds = 60;
const maxDelayMs = 10 * 365 * 86_400_000;

/** By the `self` that XState passes to a promise actor or an action. */
export const runningTasks = new WeakMap<object, Task>();

export class WorkflowWorker {
  readonly #workflow: Workflow;
  readonly #crashes: number;
  /** The instances that have tasks in progress, as this worker last folded them. The oldest comes first. */
  readonly #recent = new Map<string, Point & { readonly lease: number; readonly at: number }>();
  readonly consumer: Consumer;

  constructor(workflow: Workflow, { concurrency = 8, crashes = 5, taskMs, leaseMs, worker }: WorkOptions) {
    if (!Number.isInteger(crashes) || crashes < 3) throw new TypeError('crashes must be a whole number, at least 3');
    this.#workflow = workflow;
    this.#crashes = crashes;
    const { log, name } = workflow;
    // Neither group gives up on a message, because its instance would hang.
    const shared = { concurrency, leaseMs, worker, tries: 0, maxBackoffMs: retryMs };
    const groups = [
      log.consume(name, { ...shared, streams: `${name}/*` }, (event) => this.#advance(event)),
      log.consume<TaskMessage>(`${name}.tasks`, { ...shared, streams: `tasks/${name}/*`, handlerMs: taskMs }, (task) =>
        this.#perform(task),
      ),
    ];
    const stop = (): Promise<void> => Promise.all(groups.map((group) => group.stop())).then(() => {});
    const done = Promise.race(groups.map((group) => group.done)).then(stop, (error) =>
      stop().finally(() => Promise.reject(error)),
    );
    done.catch(() => {}); // The error has gone to `notice`.
    this.consumer = { done, stop };
  }

  // ---------------------------------------------------------------------------------------------------------- events

  async #advance({ stream, offset, time, value, lease }: Delivery<unknown>): Promise<Append[]> {
    const { runtime, machineOf, finishedTtlSeconds: ttlSeconds } = this.#workflow;
    const known = this.#recent.get(stream);
    const from = known && known.offset < offset ? known : beginning;
    // Between two leases, another worker may have had the stream.
    const isNext = Object(value).type === startType || known?.lease === lease;
    const { instance: before } = isNext ? from : await this.#read(stream, from, offset);
    const instance = fold(before, value, machineOf);
    if (instance?.snapshot.status === 'error' && before?.snapshot.status !== 'error') {
      const { error } = instance.snapshot;
      // If the event carries the same error, the task that threw it has reported it.
      if (reasonOf(error) !== reasonOf(Object(value).error))
        runtime.workflowThrew?.({ group: this.#workflow.name, stream, error });
    }
    const [old, now] = [inProgress(before), inProgress(instance)];
    this.#recent.delete(stream);
    if (now.some(({ kind }) => kind !== 'timer'))
      this.#recent.set(stream, { instance, offset, lease, at: runtime.monotonicNow() });
    if (this.#recent.size > maxRemembered) this.#recent.delete(this.#recent.keys().next().value as string);
    const expires = ttlSeconds !== undefined && isOver(instance);
    const record = {
      stream: `snapshots/${stream}`,
      values: instance ? [recordOf(instance, offset)] : [],
      keep: true,
      // It must not expire before this lease's acknowledgement, which would create it again.
      ...(expires && { ttlSeconds: Math.max(ttlSeconds, taskTtlSeconds) }),
    };
    if (expires && !isOver(before)) await this.#expire(stream, ttlSeconds, record);

    const timers: Record<string, NonNullable<Append['timers']>[string]> = {};
    const tasks: Append[] = [];
    for (const effect of old)
      if (effect.kind === 'timer' && !now.includes(effect) && effect.id !== Object(value).cause)
        timers[effect.id] = null;
    for (const effect of now.filter((each) => !old.includes(each))) {
      const { id: cause, name } = effect;
      if (effect.kind === 'timer') {
        // A delay counts from its event, however late a worker gets to that.
        const at = new Date(
          Number(time ?? runtime.now()) + Math.min(Math.max(Math.ceil(effect.delayMs) || 0, 0), maxDelayMs),
        );
        const { type } = effect.event;
        timers[cause] = {
          at,
          value: { type: type.startsWith('xstate.after.') ? type : `xstate.raise.${type}`, cause },
        };
      } else {
        const values: TaskMessage[] = [{ cause, kind: effect.kind, name, retries: 0 }];
        tasks.push({ stream: `tasks/${stream}/${cause}`, values, keep: true, ttlSeconds: taskTtlSeconds });
      }
    }
    return [{ stream, timers }, record, ...tasks];
  }

  /** If all events of the instance came in one lease, its records have no stream yet, and the first would create it to stay. */
  async #expire(stream: string, ttlSeconds: number, record: Append): Promise<void> {
    const { log } = this.#workflow;
    await log
      .stream(record.stream)
      .configure({ ttlSeconds: record.ttlSeconds })
      .catch((error) => (error.code === 'STREAM_NOT_FOUND' ? log.appendAll([record]) : Promise.reject(error)));
    await log.stream(stream).configure({ ttlSeconds });
  }

  /** Folds the events after `from`, up to but not including the offset `end`. */
  async #read(stream: string, from: Point, end?: string): Promise<Point> {
    const { log, machineOf } = this.#workflow;
    let { instance, offset } = from;
    try {
      for await (const event of log.stream(stream).read({ after: offset })) {
        if (end !== undefined && event.offset >= end) break;
        [instance, offset] = [fold(instance, event.value, machineOf), event.offset];
      }
    } catch (error) {
      if (/^STREAM_(NOT_FOUND|GONE)/.test(Object(error).code)) return beginning;
      throw error;
    }
    return { instance, offset };
  }

  // ----------------------------------------------------------------------------------------------------------- tasks

  /** This catches all errors, so `failures` counts only the crashes and timeouts. */
  async #perform({ stream: own, value: task, failures, signal }: Delivery<TaskMessage>): Promise<Append[]> {
    const { runtime } = this.#workflow;
    const { cause, kind, name, retries } = task;
    const stream = own.slice('tasks/'.length, own.lastIndexOf('/'));
    const ended = (how: 'done' | 'error', fields: object): Append[] => [
      { stream, values: [{ type: `xstate.${how}.${kind}.${name}`, cause, ...fields }], keep: true },
    ];
    const again = (afterMs: number, count: number): Append[] => [
      { stream: own, timers: { retry: { afterMs, value: { ...task, retries: count } } } },
    ];
    const effectIn = ({ instance }: Point) =>
      inProgress(instance).find(({ id }) => id === cause) as TaskEffect | undefined;

    const known = this.#recent.get(stream);
    const isFresh = known && effectIn(known) && runtime.monotonicNow() < known.at + staleMs && failures + retries === 0;
    const found = isFresh ? known : await this.#read(stream, known ?? beginning).catch(() => undefined);
    if (!found) return again(retryMs, retries); // Another worker may have this version, or a better connection.
    const effect = effectIn(found);
    if (!effect || signal.aborted) return [];
    if (failures >= this.#crashes) {
      const message = `the task ${name} has crashed its worker or timed out ${failures} times`;
      return ended('error', { error: { name: 'TaskCrashed', message } });
    }

    const cancel = new AbortController();
    const abort = (): void => cancel.abort(signal.reason);
    signal.addEventListener('abort', abort);
    let point = found;
    const stopWatching = repeat(runtime, staleMs, async () => {
      if (signal.aborted) return stopWatching();
      point = await this.#read(stream, point).catch(() => point);
      if (!effectIn(point)) abort();
    });
    try {
      const output = await run(effect, { key: cause, signal: cancel.signal, retries });
      JSON.stringify(output); // If it cannot be stored, the machine must hear of that.
      return cancel.signal.aborted ? [] : ended('done', { output });
    } catch (error) {
      if (cancel.signal.aborted) return [];
      if (isRetryLater(error)) return again(error.afterMs, retries + 1);
      runtime.workflowThrew?.({ group: `${this.#workflow.name}.tasks`, stream: own, error });
      return ended('error', { error: storable(storedError(error)) });
    } finally {
      stopWatching();
      signal.removeEventListener('abort', abort);
    }
  }
}

/** The context is left out, because it may be large, private or not JSON. */
function recordOf(instance: Instance, offset: string): StateRecord {
  const { value: state, status, error } = instance.snapshot;
  const tasks = inProgress(instance).flatMap(({ kind, id, name }) => (kind === 'timer' ? [] : { id, name }));
  return { offset, state, status, tasks, ...(status === 'error' && { error: reasonOf(error) }) };
}

async function run(effect: TaskEffect, task: Task): Promise<unknown> {
  if (effect.kind === 'action') {
    const { info, params, exec } = effect.action;
    runningTasks.set(info.self, task);
    return void (await exec?.(info, params));
  }
  const actor = createActor(effect.child.logic, { id: effect.name, input: effect.input });
  runningTasks.set(actor, task);
  task.signal.addEventListener('abort', () => actor.stop());
  const output = toPromise(actor);
  actor.start();
  return output;
}

/** The errors of some libraries refer to themselves. Only their name and message are stored. */
function storable(error: unknown): unknown {
  try {
    JSON.stringify(error);
    return error;
  } catch {
    const { name = 'Error', message = String(error) } = Object(error);
    return { name, message };
  }
}
