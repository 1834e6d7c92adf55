/**
 * The handler of the group `NAME`. It gets every message whose own write could not do all that follows from it (R99):
 *
 * - It records the events that came without a step: from timers, from other programs, and from tokens that may not start tasks.
 * - It starts effects that did not fit in one write, and all effects of an adopted instance (migration/adopted.ts).
 * - It reports the recorded state to `snapshots/NAME/ID`, and gives a finished instance its time to live.
 * - It makes a failed instance a dead letter, and retries the instance when an operator replays that.
 * - It fails a probe for as long as the instance waits (patrol.ts).
 */

import { asRecord } from '../../protocol/unknown.ts';
import { InstanceFailed } from '../common/handlerErrors.ts';
import { hashOf } from '../streams/calls.ts';
import { createExpiring } from '../streams/lifetime.ts';
import type { Append, Delivery, Session } from '../types.ts';
import type { LeaseControl } from '../workers/plan.ts';
import { reasonOf } from '../workers/reasons.ts';
import type { Bounds } from './calls.ts';
import { cancellationsOf, inWrites, tasksOf, taskTtlSeconds, timersOf, withTenant } from './dispatch.ts';
import { failedBy } from './fold.ts';
import { type History, thrownIn } from './history.ts';
import { causeOf, type Effect, type Instance, inProgress, isTask, type Timer } from './instance.ts';
import type { Instances } from './instances.ts';
import { cancelType, isEvent, isSetback, type Message, retryType, type StepRecord } from './messages.ts';
import { isAdopted } from './migration/adopted.ts';
import { endedTimers, rangeWithoutRecord } from './migration/adoptedEffects.ts';
import { isOfAnotherRun } from './migration/oldRecords.ts';
import { checkFits } from './patrol.ts';
import type { Program } from './program.ts';
import { instanceIn } from './records.ts';
import { isLastState, reportedIn, reportsOf } from './reports.ts';
import type { StateRecord } from './types.ts';

/** What a worker needs to know about its workflow. */
export interface Workflow extends Program {
  readonly log: Session<unknown>;
  readonly instances: Instances;
  readonly finishedTtlSeconds: number | undefined;
}

export class Recorder {
  readonly #workflow: Workflow;

  constructor(workflow: Workflow) {
    this.#workflow = workflow;
  }

  async handle(delivery: Delivery<unknown>, lease: LeaseControl): Promise<Append[]> {
    const { log, instances } = this.#workflow;
    const { stream, offset } = delivery;
    const message: Message = asRecord(delivery.value);
    const { type } = message;
    if (message.$failed && !isEvent(message)) return this.#handleFailure(delivery);
    if (message.$probe && !isEvent(message)) return this.#handleProbe(delivery, lease);
    if (type === retryType || type === cancelType) await log.group(instances.name).discard({ stream });

    // Only the history can tell whether a patch is well formed, and whether a record without `of` was copied from another instance.
    const { $step: found } = message;
    const whole = instanceIn(found ?? {}, null)?.instance;
    const isOwn = found?.of === hashOf(stream);
    const isRecorded = !(isEvent(message) || isSetback(message)) || (isOwn && whole !== undefined);
    const history =
      isRecorded && found?.deferredAfter === undefined ? undefined : await this.#recorded(delivery, lease);
    const isCopy = found?.of === undefined ? isOfAnotherRun(whole, history?.recorded) : !isOwn;
    const record = isCopy ? undefined : found;
    const starts = history ? await this.#startEffects(delivery, record, history) : [];
    if (!Array.isArray(record?.tasks)) return starts;
    return [...starts, await this.#report(stream, { offset, ...reportedIn(record) })];
  }

  /** Resolves with a history in which the message has a record. */
  async #recorded({ stream, offset, failures, signal }: Delivery<unknown>, lease: LeaseControl): Promise<History> {
    const { instances } = this.#workflow;
    const bounds = instances.boundsOf({ signal });
    // If the message has had to wait, an operator may have answered since.
    const history = await instances.readRecent(stream, bounds, failures === 0 ? offset : undefined);
    const instance = lease.hasCrashedAlone
      ? await this.#recordCrash(stream, history, bounds)
      : await instances.record(stream, history, bounds);
    if (instance) reportThrow(this.#workflow, stream, instance, lease);
    return history.hasUnrecorded ? instances.readRecent(stream, bounds) : history;
  }

  /** A guard or an assignment has crashed its workers. It would do so for ever, so the instance fails without running it. */
  #recordCrash(stream: string, history: History, bounds: Bounds): Promise<Instance | undefined> {
    const error = Object.assign(new Error('a step of the machine has crashed its workers'), { name: 'StepCrashed' });
    return this.#workflow.instances.update(stream, history, bounds, (now) => {
      const instance = now.hasUnrecorded && now.withoutFolding((before, messages) => failedBy(error, before, messages));
      return instance ? { messages: [], instance } : undefined;
    });
  }

  /** Starts what is still wanted of the effects that this message has begun. Only the last write is the acknowledgement's. */
  async #startEffects(
    delivery: Delivery<unknown>,
    record: StepRecord | undefined,
    history: History,
  ): Promise<Append[]> {
    const { log, instances } = this.#workflow;
    const { stream, time, signal } = delivery;
    const message: Message = asRecord(delivery.value);
    const instance = history.recorded;
    if (!instance || (!isAdopted(instance) && record?.deferredAfter === undefined)) return [];
    const bounds = instances.boundsOf({ signal });
    const { deferredAfter, count } = record ?? (await rangeWithoutRecord(instances.source, delivery, history, bounds));
    const begun = inProgress(instance).filter(({ since = 0 }) => since > (deferredAfter as number) && since <= count);

    // The group may get a message again, as after a restore without its position. The timers that are set keep their times.
    const set = new Set((await log.stream(stream).timers(bounds())).map(({ name }) => name));
    const wanted = begun.filter((effect) => !set.has(causeOf(instance, effect)));
    const dueOf = ({ since, delayMs, dueAt }: Timer): { at: Date } => ({
      at: new Date(since === count && time && isEvent(message) ? +time + delayMs : dueAt),
    });
    const appendsOf = (effects: readonly Effect[]): Append[] => [
      ...(effects.every(isTask) ? [] : [{ stream, timers: timersOf(instance, effects, dueOf) }]),
      ...withTenant(stream, instance, tasksOf(stream, instance, effects)),
    ];
    const writes = inWrites(wanted);
    for (const effects of writes.slice(0, -1)) await log.appendAll(appendsOf(effects), { signal });
    const ended = isAdopted(instance) ? endedTimers(instance, set) : [];
    return [{ stream, timers: cancellationsOf(ended) }, ...appendsOf(writes.at(-1) ?? [])];
  }

  async #report(stream: string, state: StateRecord): Promise<Append> {
    const { log, instances, finishedTtlSeconds: ttlSeconds } = this.#workflow;
    const report = { stream: reportsOf(stream), values: [state], keep: true };
    if (!isLastState(state)) return report;
    instances.recent.forget(stream);
    if (ttlSeconds === undefined) return report;
    // The states must not expire before this lease's acknowledgement, which would create their stream again.
    const expiring = { ...report, ttlSeconds: Math.max(ttlSeconds, taskTtlSeconds) };
    // If all events came in one lease, the states have no stream yet, and the first would create it to stay.
    await log
      .stream(report.stream)
      .configure({ ttlSeconds: expiring.ttlSeconds })
      .catch((error) =>
        error.code === 'STREAM_NOT_FOUND'
          ? createExpiring(instances.source, report.stream, expiring.ttlSeconds)
          : Promise.reject(error),
      );
    await log.stream(stream).configure({ ttlSeconds });
    return expiring;
  }

  /** The messages behind a probe wait for it, so this records them. One of them may be an operator's choice. */
  async #handleProbe(delivery: Delivery<unknown>, lease: LeaseControl): Promise<Append[]> {
    const { instances } = this.#workflow;
    const { stream, signal } = delivery;
    checkFits(this.#workflow, await this.#recorded(delivery, lease));
    await instances.noteWaiting(stream, stream, undefined, instances.boundsOf({ signal }));
    return [];
  }

  async #handleFailure({ stream, replayed, signal }: Delivery<unknown>): Promise<Append[]> {
    const { instances } = this.#workflow;
    const bounds = instances.boundsOf({ signal });
    const history = await instances.readRecent(stream, bounds);
    const failure = history.recorded?.failure;
    if (failure && !replayed) throw new InstanceFailed(failure.reason);
    if (failure)
      await instances.update(stream, history, bounds, (now) =>
        now.latest?.failure ? instances.decide(now, [{ type: retryType }]) : undefined,
      );
    return [];
  }
}

/**
 * Reports what has made an instance fail. That fails no handler, and the instance stores no stack. `original` is what a task has
 * thrown, if its outcome is the event of this step.
 */
export function reportThrow(
  { instances }: Workflow,
  stream: string,
  { failure }: Instance,
  lease: LeaseControl,
  original?: unknown,
): void {
  if (!failure) return;
  const { workflowThrew } = instances.source.runtime;
  const isNew = thrownIn.has(failure);
  const thrown = thrownIn.get(failure);
  thrownIn.delete(failure);
  if (workflowThrew) {
    if (isNew) workflowThrew({ group: instances.name, stream, error: thrown });
  } else if (isNew || original !== undefined) {
    const isOriginal = original !== undefined && (!isNew || reasonOf(thrown) === reasonOf(original));
    lease.warn('has thrown, so its instance has failed', isOriginal ? original : thrown);
  }
}
