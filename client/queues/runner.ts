/**
 * Handles the messages of a queue's group. A lease holds one of them.
 *
 * A job has one outcome, because its record takes only one. For a job that is delivered from its record, the lease ensures that: a
 * cancellation ends it. Any other job's record is read first, and its outcome expects the tail that was read.
 */

import { PermanentFailure } from '../errors.ts';
import { sleep } from '../runtime/waiting.ts';
import { listings } from '../streams/listings.ts';
import type { Append, CallOptions, Delivery } from '../types.ts';
import type { Handled, LeaseControl } from '../workers/plan.ts';
import { reasonOf } from '../workers/reasons.ts';
import { copyOf } from './appends.ts';
import { checkJson, validated } from './checks.ts';
import type { Deadlocks } from './deadlocks.ts';
import {
  isJob,
  isOutcome,
  isWake,
  lastAppend,
  type Outcome,
  placeOf,
  scheduleTtlSeconds,
  type WakeMessage,
} from './layout.ts';
import { hurryOrphans, isBehindOrphans } from './orphans.ts';
import type { WorkerContext } from './queue.ts';
import { isRecordOf, messagesOf, readRecord } from './records.ts';
import { resultsOf } from './results.ts';
import { Run } from './run.ts';
import { endOfSequence, truncateNowAndThen } from './tidying.ts';
import type { JobHandler, QueueWorkerOptions } from './types.ts';

type Message = Delivery<unknown>;

/** A message that is being handled. */
interface Turn {
  readonly message: Message;
  readonly lease: LeaseControl;
  /** Call it when the job's handler has been called. */
  readonly noteStart: () => void;
}

/** The application's code. */
interface Application extends Pick<QueueWorkerOptions<never, never>, 'onDone' | 'onFailed'> {
  readonly handle: JobHandler<never, unknown>;
}

const pauseMs = 100;

/** A read waits through an outage, so that this costs the job no try. */
export const boundsOf = ({ signal }: Message): CallOptions => ({ signal, timeoutMs: Infinity });

export const endOfRun = (stream: string, outcome: Outcome, expected?: string): Append => ({
  stream,
  values: [outcome],
  expected,
  keep: true,
  ttlSeconds: scheduleTtlSeconds,
  finish: {},
});

export class Runner {
  readonly #context: WorkerContext;
  readonly #application: Application;
  readonly #deadlocks: Deadlocks;

  constructor(context: WorkerContext, application: Application, deadlocks: Deadlocks) {
    this.#context = context;
    this.#application = application;
    this.#deadlocks = deadlocks;
  }

  async handle(message: Message, lease: LeaseControl): Promise<Handled> {
    const { stream, value, replayed } = message;
    const { layout } = this.#context;
    const turn = { message, lease, noteStart: lease.delayStart() };
    lease.clearDeadline();
    const { folder, key } = placeOf(layout, stream);
    if (folder === 'progress' || isOutcome(value)) return [];
    if (folder === 'schedules') return this.#runOfSchedule(turn, key);
    // A wake that has died is repeated without a replay (deaths.ts).
    if (isWake(value)) return replayed ? [] : this.#wake(message, key, value);
    if (folder === 'sequences') return this.#runInSequence(turn);
    if (replayed) return resultsOf(await this.#runIfOpen(turn, key, stream), stream);
    const run = await this.#run(turn, key, stream, isDelayed(value) ? await this.#addedAtOf(message) : undefined);
    return run ? resultsOf([lastAppend(layout, stream, run.outcome), ...run.attached], undefined) : [];
  }

  /** A delayed job is delivered as a copy, whose time is that of its timer. */
  async #addedAtOf(message: Message): Promise<Date | undefined> {
    return (await readRecord(this.#context.source(), message.stream, boundsOf(message)))?.added?.time;
  }

  async #runInSequence(turn: Turn): Promise<Handled> {
    const { layout, source } = this.#context;
    const { message } = turn;
    const { stream, offset, value, replayed } = message;
    const { id } = Object(value);
    if (typeof id !== 'string' || id === '') throw new PermanentFailure('a job in a sequence needs an "id"');
    const record = layout.streamOf(id);
    const [appends, end] = await Promise.all([
      this.#runIfOpen(turn, id, record),
      // A replay goes before the sequence's next job, which may be this very message if the group has been created again.
      replayed ? undefined : endOfSequence(source(), stream, offset, boundsOf(message)),
      replayed ? undefined : truncateNowAndThen(source(), stream, offset, { signal: message.signal }),
    ]);
    return resultsOf(appends, record, end);
  }

  /** Runs a job unless its record says that it is over. */
  async #runIfOpen(turn: Turn, id: string, stream: string): Promise<readonly Append[]> {
    const { layout, source } = this.#context;
    const { message } = turn;
    const [record, mustWait] = await Promise.all([
      readRecord(source(), stream, boundsOf(message)),
      stream !== message.stream && isBehindOrphans(this.#context, message, boundsOf(message)),
    ]);
    if (mustWait) return this.#yieldToOrphans(turn);
    const isOwn = record !== undefined && isRecordOf(record, message.value);
    const state = isOwn ? record.outcome?.state : 'forgotten';
    // Only a finished job is cleaned up. An operator can still replay its dead letter.
    if (state && !(message.replayed && (state === 'dead' || state === 'forgotten'))) return [];
    const run = await this.#run(turn, id, isOwn ? stream : undefined, isOwn ? record.added?.time : undefined);
    if (!run) return [];
    if (record && !isOwn) return run.attached; // Another job has its id now.
    const outcome = lastAppend(layout, stream, run.outcome, record?.tail ?? '-1');
    return [record ? outcome : { ...outcome, values: [message.value, run.outcome], keep: true }, ...run.attached];
  }

  /** A run's outcome makes the group pass the runs that became due meanwhile. Only a dead run leaves those behind. */
  async #runOfSchedule(turn: Turn, name: string): Promise<Handled> {
    const { source } = this.#context;
    const { message } = turn;
    const { stream, offset, time, replayed } = message;
    if (await isBehindOrphans(this.#context, message, boundsOf(message))) return this.#yieldToOrphans(turn);
    if (!replayed) {
      const [previous] = await messagesOf(source(), stream, { ...boundsOf(message), last: 1, before: offset });
      if (previous && !isOutcome(previous.value)) return [endOfRun(stream, { state: 'skipped' })];
      await truncateNowAndThen(source(), stream, offset, { signal: message.signal });
    }
    const run = await this.#run(turn, `${name}@${time?.toISOString()}`, undefined);
    return run ? [endOfRun(stream, run.outcome), ...run.attached] : [];
  }

  async #wake(message: Message, id: string, { priority }: WakeMessage): Promise<Handled> {
    const { layout, source } = this.#context;
    const { stream, tenant } = message;
    const record = await readRecord(source(), stream, boundsOf(message));
    const job = record?.added?.value;
    if (!job || record.outcome) return [];
    const copy = copyOf(layout, id, job, { tenant, priority });
    return job.sequence ? [{ stream, finish: {} }, copy] : [copy];
  }

  /**
   * Noting a death finishes a stream, which would end this lease and let a second worker begin. So a replay waits until all deaths are
   * noted. Its stream can have no further one while the lease holds.
   */
  async #mayReplay({ message, lease }: Turn): Promise<boolean> {
    const { layout, source } = this.#context;
    const { lag } = await listings.describeGroup(source(), `${layout.name}.dead`, boundsOf(message));
    if (lag === 0) return lease.confirm();
    await this.#postpone(lease);
    return false;
  }

  async #yieldToOrphans({ message, lease }: Turn): Promise<[]> {
    await hurryOrphans(this.#context, boundsOf(message));
    return this.#postpone(lease);
  }

  /** Gives the message back after a short pause, which uses no try. */
  async #postpone(lease: LeaseControl): Promise<[]> {
    await sleep(this.#context.source().runtime, pauseMs);
    lease.giveBack();
    return [];
  }

  /** Calls the handler. Resolves with undefined if the job was cancelled meanwhile, or has been given back. */
  async #run(turn: Turn, id: string, record: string | undefined, addedAt = turn.message.time) {
    const { schema, source } = this.#context;
    const { message, lease, noteStart } = turn;
    const stored = message.value;
    if (!isJob(stored)) throw new PermanentFailure('this is not a job, because it has no "value"');
    if (message.replayed && !(await this.#mayReplay(turn))) return undefined;
    const run = new Run(this.#context, message, lease, id, record);
    // Only a message from before log format 6 has no time.
    const job = run.jobWith(stored, addedAt ?? new Date(source().runtime.now()));
    const { handle, onDone, onFailed } = this.#application;
    const failed = onFailed && ((error: unknown, isLast: boolean) => onFailed(job, asError(error), { isLast }));
    if (failed) lease.observe({ failed });
    lease.restartDeadline();
    try {
      if (schema) Object.assign(job, { value: await permanentIfInvalid(async () => validated(schema, stored.value)) });
      const handling = this.#deadlocks.run(lease, stored.sequence, () => handle(job));
      noteStart();
      const result = await handling;
      if (run.isCancelled) return undefined;
      checkResult(result, lease);
      if (onDone) lease.observe({ failed, done: () => onDone(job, result as never) });
      return { outcome: { state: 'done', result } satisfies Outcome, attached: run.attached };
    } catch (error) {
      lease.clearDeadline();
      run.hasFailed = true;
      // A cancellation ends the lease on a job's record, but not the one on its sequence.
      const isElsewhere = record !== undefined && record !== message.stream && !message.signal.aborted;
      if (run.isCancelled || (isElsewhere && (await this.#isCancelled(record, message)))) return undefined;
      throw error;
    } finally {
      lease.clearDeadline();
      run.end();
    }
  }

  /** If the record cannot be read, the job's own error is the one to report. */
  async #isCancelled(stream: string, { signal }: Message): Promise<boolean> {
    const reading = (async () => readRecord(this.#context.source(), stream, { signal }))();
    return (await reading.catch(() => undefined))?.outcome?.state === 'cancelled';
  }
}

const isDelayed = (message: unknown): boolean => isJob(message) && (message.at ?? message.after_ms) !== undefined;

/** A handler can throw anything. What has no message becomes an error, so that a callback can rely on one. */
const asError = (thrown: unknown): Error =>
  typeof Object(thrown).message === 'string' ? (thrown as Error) : new Error(reasonOf(thrown), { cause: thrown });

const permanentIfInvalid = (validate: () => Promise<unknown>): Promise<unknown> =>
  validate().catch((error) => {
    throw Object(error).code === 'JOB_INVALID' ? new PermanentFailure(error.message) : error;
  });

/** Another try would only repeat the job's effects. */
function checkResult(result: unknown, lease: LeaseControl): void {
  try {
    checkJson(result, 'result');
  } catch (error) {
    const problem = reasonOf(error);
    const reason = `the handler has run, but its ${problem.startsWith('result') ? problem : `result cannot be read: ${problem}`}`;
    lease.warn(`is dead: ${reason}. Make it return plain data, or nothing. A replay would run it again`);
    throw new PermanentFailure(reason);
  }
}
