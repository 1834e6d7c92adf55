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
import { confirmLease, delayStart, giveBack } from '../workers/internals.ts';
import { copyOf } from './appends.ts';
import { checkJson, validated } from './checks.ts';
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
import type { JobHandler } from './types.ts';

type Message = Delivery<unknown>;
type Results = readonly Append[];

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
  readonly #handle: JobHandler<never, unknown>;

  constructor(context: WorkerContext, handle: JobHandler<never, unknown>) {
    this.#context = context;
    this.#handle = handle;
  }

  async handle(message: Message): Promise<Results> {
    const { stream, value, replayed } = message;
    const { layout } = this.#context;
    const noteStart = delayStart(message);
    const { folder, key } = placeOf(layout, stream);
    if (folder === 'progress' || isOutcome(value)) return [];
    if (folder === 'schedules') return this.#runOfSchedule(message, key, noteStart);
    // A wake that has died is repeated without a replay (deaths.ts).
    if (isWake(value)) return replayed ? [] : this.#wake(message, key, value);
    if (folder === 'sequences') return this.#runInSequence(message, noteStart);
    if (replayed) return resultsOf(await this.#runIfOpen(message, key, stream, noteStart), stream);
    const run = await this.#run(message, key, stream, noteStart);
    return run ? resultsOf([lastAppend(layout, stream, run.outcome), ...run.attached], undefined) : [];
  }

  async #runInSequence(message: Message, noteStart: () => void): Promise<Results> {
    const { layout, source } = this.#context;
    const { stream, offset, value, replayed } = message;
    const { id } = Object(value);
    if (typeof id !== 'string' || id === '') throw new PermanentFailure('a job in a sequence needs an "id"');
    const record = layout.streamOf(id);
    const [appends, end] = await Promise.all([
      this.#runIfOpen(message, id, record, noteStart),
      // A replay goes before the sequence's next job, which may be this very message if the group has been created again.
      replayed ? undefined : endOfSequence(source(), stream, offset, boundsOf(message)),
      replayed ? undefined : truncateNowAndThen(source(), stream, offset, { signal: message.signal }),
    ]);
    return resultsOf(appends, record, end);
  }

  /** Runs a job unless its record says that it is over. */
  async #runIfOpen(message: Message, id: string, stream: string, noteStart: () => void): Promise<Results> {
    const { layout, source } = this.#context;
    const [record, mustWait] = await Promise.all([
      readRecord(source(), stream, boundsOf(message)),
      stream !== message.stream && isBehindOrphans(this.#context, message, boundsOf(message)),
    ]);
    if (mustWait) return this.#yieldToOrphans(message);
    const isOwn = record !== undefined && isRecordOf(record, message.value);
    const state = isOwn ? record.outcome?.state : 'forgotten';
    // Only a finished job is cleaned up. An operator can still replay its dead letter.
    if (state && !(message.replayed && (state === 'dead' || state === 'forgotten'))) return [];
    const run = await this.#run(message, id, isOwn ? stream : undefined, noteStart);
    if (!run) return [];
    if (record && !isOwn) return run.attached; // Another job has its id now.
    const outcome = lastAppend(layout, stream, run.outcome, record?.tail ?? '-1');
    return [record ? outcome : { ...outcome, values: [message.value, run.outcome], keep: true }, ...run.attached];
  }

  /** A run's outcome makes the group pass the runs that became due meanwhile. Only a dead run leaves those behind. */
  async #runOfSchedule(message: Message, name: string, noteStart: () => void): Promise<Results> {
    const { source } = this.#context;
    const { stream, offset, time, replayed } = message;
    if (await isBehindOrphans(this.#context, message, boundsOf(message))) return this.#yieldToOrphans(message);
    if (!replayed) {
      const [previous] = await messagesOf(source(), stream, { ...boundsOf(message), last: 1, before: offset });
      if (previous && !isOutcome(previous.value)) return [endOfRun(stream, { state: 'skipped' })];
      await truncateNowAndThen(source(), stream, offset, { signal: message.signal });
    }
    const run = await this.#run(message, `${name}@${time?.toISOString()}`, undefined, noteStart);
    return run ? [endOfRun(stream, run.outcome), ...run.attached] : [];
  }

  async #wake(message: Message, id: string, { priority }: WakeMessage): Promise<Results> {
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
  async #mayReplay(message: Message): Promise<boolean> {
    const { layout, source } = this.#context;
    const { lag } = await listings.describeGroup(source(), `${layout.name}.dead`, boundsOf(message));
    if (lag === 0) return confirmLease(message);
    await this.#postpone(message);
    return false;
  }

  async #yieldToOrphans(message: Message): Promise<Results> {
    await hurryOrphans(this.#context, boundsOf(message));
    return this.#postpone(message);
  }

  /** Gives the message back after a short pause, which uses no try. */
  async #postpone(message: Message): Promise<Results> {
    await sleep(this.#context.source().runtime, pauseMs);
    giveBack(message);
    return [];
  }

  /** Calls the handler. Resolves with undefined if the job was cancelled meanwhile, or has been given back. */
  async #run(message: Message, id: string, record: string | undefined, noteStart: () => void) {
    const { schema } = this.#context;
    const job = message.value;
    if (!isJob(job)) throw new PermanentFailure('this is not a job, because it has no "value"');
    if (message.replayed && !(await this.#mayReplay(message))) return undefined;
    const value = schema ? await permanentIfInvalid(async () => validated(schema, job.value)) : job.value;
    const run = new Run(this.#context, message, id, record);
    try {
      const handling = this.#handle(run.jobWith(job, value));
      noteStart();
      const outcome: Outcome = { state: 'done', result: checkedResult(await handling) };
      return run.isCancelled ? undefined : { outcome, attached: run.attached };
    } catch (error) {
      if (!run.isCancelled) throw error;
      return undefined;
    } finally {
      run.end();
    }
  }
}

const permanentIfInvalid = (validate: () => Promise<unknown>): Promise<unknown> =>
  validate().catch((error) => {
    throw Object(error).code === 'JOB_INVALID' ? new PermanentFailure(error.message) : error;
  });

/** Another try would only repeat the job's effects. */
function checkedResult(result: unknown): unknown {
  try {
    checkJson(result, 'result');
    return result;
  } catch (error) {
    throw new PermanentFailure(`the handler has run, but its ${(error as Error).message}`);
  }
}
