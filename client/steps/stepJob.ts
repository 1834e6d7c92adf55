/** What a handler with steps gets. Each call says what to store if its step is new, and how to read its outcome. */

import { queueNameOf } from '../../database/schema/jobNames.ts';
import { outcomeOfChild, type StepOutcome, stepKeyOf } from '../../database/schema/stepEntries.ts';
import { asRecord } from '../../protocol/unknown.ts';
import type { RunningJob } from '../queues/types.ts';
import { streamsAfterAttaching } from '../queues/working/attachments.ts';
import type { Append, Due } from '../types.ts';
import { checkedDue, checkedEvents, checkStepOptions, splitWaitOptions, storedCopyOf } from './checks.ts';
import { type Batch, writeOfCall, writesOfCallAll } from './children.ts';
import { type EventSchemas, validatedEvent } from './eventSchemas.ts';
import type { Performed } from './functions.ts';
import { callStepFunction } from './mistakes.ts';
import type { Outcome } from './outcomes.ts';
import { copyResult } from './stepCopies.ts';
import { StepFailed } from './stepFailed.ts';
import type { StepRun } from './stepRun.ts';
import type { StepWrite } from './stepStream.ts';
import type { CallChildOptions, ChildQueue, RunningStep, StepJob, StepOptions, WaitOptions } from './types.ts';
import { StepPromise, Wait } from './wait.ts';

type StepFunction = (step: RunningStep) => unknown;
/** Returns what a call resolves with, or throws. */
type Read = (outcome: Outcome) => unknown;
type AnyQueue = ChildQueue<unknown, unknown>;
/** The calls know nothing of the application's types, which only `StepJob` relates to each other. */
type UntypedJob = Record<keyof StepJob<unknown>, unknown>;

export function stepJobOf(job: RunningJob<unknown>, run: StepRun, schemas: EventSchemas | undefined): UntypedJob {
  const { id, value, headers, tenant, addedAt, due } = job;
  const parent = { record: run.record, headers };
  const waitOn = (name: string, read: Read): Wait<unknown> =>
    new Wait(
      () => new Promise((resolve, reject) => run.subscribe(name, true, settle(read, resolve, reject))),
      () => run.noteAwait(name),
    );
  return {
    id,
    value,
    headers,
    tenant,
    failures: run.failures,
    addedAt,
    due,
    get signal() {
      return job.signal;
    },
    progress: (progress: unknown) => run.report(progress),

    restart: (next: unknown) => run.restart(next),

    step(name: string, stepFunction: StepFunction, options: StepOptions = {}) {
      run.begin(name, 'step', (stored) => {
        if (typeof stepFunction !== 'function') throw new TypeError('step takes a name, and then a function');
        checkStepOptions(options);
        if (stored) return;
        run.start({
          name,
          options,
          perform: (signalOf, isDropped) => perform(job, run, name, stepFunction, signalOf, isDropped),
          isAwaited: () => result.isAwaited,
        });
      });
      const result = new StepPromise((resolve, reject) =>
        run.subscribe(name, false, settle(resultOf, resolve, reject)),
      );
      return result;
    },

    sleep(name: string, due: Due) {
      run.begin(name, 'sleep', (stored) => stored || run.store(writeOfWait(name, undefined, checkedDue(due))));
      return waitOn(name, resultOf);
    },

    waitFor(name: string, events: string | readonly string[], options?: WaitOptions) {
      const eventOf: Read = (outcome) => validatedEvent(schemas, name, resultOf(outcome));
      let read = eventOf;
      run.begin(name, 'waitFor', (stored) => {
        const { isParallel, timeout } = splitWaitOptions(options);
        if (isParallel) {
          run.declareParallel(name);
          read = (outcome) => watchReads(eventOf(outcome), () => run.noteAwait(name));
        }
        if (stored) return;
        const names = checkedEvents(events);
        const due = timeout === undefined ? undefined : checkedDue(timeout);
        run.storeWait(writeOfWait(name, names, due), names, due?.at);
      });
      return waitOn(name, read);
    },

    call(name: string, queue: AnyQueue, value: unknown, options: CallChildOptions & { readonly relay?: boolean } = {}) {
      run.begin(name, 'call', (stored) => {
        if (!stored) run.store(writeOfCall(name, { parent, queue }, value, options));
        if (options.relay) run.declareRelay(name);
      });
      return waitOn(name, resultOf);
    },

    callAll(
      name: string,
      queue: AnyQueue,
      values: Iterable<unknown>,
      options: Batch['options'] = {},
      mode?: Batch['mode'],
    ) {
      run.begin(name, 'callAll', (stored) => {
        if (typeof values === 'string' || !(Symbol.iterator in asRecord(values)))
          throw new TypeError('callAll takes a list of values');
        for (const write of writesOfCallAll(name, { parent, queue }, { values: [...values], options, mode }, stored))
          run.store(write);
      });
      const isSettled = (typeof options === 'function' ? mode : options)?.settled;
      return waitOn(name, isSettled ? settledResultsOf : resultOf);
    },
  };
}

/** Calls the function of a step, and resolves with the write that stores its result. */
async function perform(
  job: RunningJob<unknown>,
  run: StepRun,
  name: string,
  stepFunction: StepFunction,
  signalOf: () => AbortSignal,
  isDropped: () => boolean,
): Promise<Performed> {
  const appends: Append[] = [];
  let streams: readonly string[] = [run.streamName];
  let hasReturned = false;
  const step: RunningStep = {
    get key() {
      return stepKeyOf(queueNameOf(run.record) as string, job.id, run.addedAtMs, name);
    },
    get signal() {
      return signalOf();
    },
    emit(value) {
      if (!isDropped()) run.emit(name, value, hasReturned);
    },
    attach(...more) {
      if (hasReturned)
        throw new TypeError('attach was called after its step had returned; await the work that calls it');
      streams = streamsAfterAttaching(run.record, streams, more);
      appends.push(...more);
    },
  };
  run.beginTry(name);
  try {
    return { result: storedCopyOf(await callStepFunction(() => stepFunction(step))), appends };
  } finally {
    hasReturned = true;
  }
}

function writeOfWait(
  name: string,
  events: string[] | undefined,
  due: ReturnType<typeof checkedDue> | undefined,
): StepWrite {
  const entry = { wait: name, events, after_ms: due?.afterMs, at: due?.at };
  return { name, entry, timers: due && { [name]: { ...due, value: { step: name } } } };
}

const settle =
  (read: Read, resolve: (result: unknown) => void, reject: (error: unknown) => void) =>
  (outcome: Outcome): void => {
    try {
      resolve(read(outcome));
    } catch (error) {
      reject(error);
    }
  };

function resultOf({ name, result, error }: Outcome): unknown {
  if (error) throw new StepFailed(name, error);
  return copyResult(result);
}

/** A parallel wait may be part of a join or of a race. Only a handler that reads its event shows that it has not been lost. */
function watchReads(event: unknown, noteRead: () => void): unknown {
  for (let [key, value] of Object.entries(asRecord(event)))
    Object.defineProperty(event, key, {
      get() {
        noteRead();
        return value;
      },
      set(next) {
        value = next;
      },
    });
  return event;
}

function settledResultsOf(outcome: Outcome): unknown {
  const { name, call } = outcome;
  // If some children could not even be added, the step as a whole has failed.
  if (call?.missing !== 0) return resultOf(outcome);
  return call.children.map((child): PromiseSettledResult<unknown> => {
    const { result, error } = outcomeOfChild(child) as StepOutcome;
    return error
      ? { status: 'rejected', reason: new StepFailed(name, error) }
      : { status: 'fulfilled', value: copyResult(result) };
  });
}
