/**
 * Handles the messages of a queue's group. A lease holds one of them.
 *
 * A job has one outcome, because its record takes only one. For a job that is delivered from its record, the lease ensures that: a
 * cancellation ends it. Any other job's record is read first, and its outcome expects the tail that was read.
 */

import { folderOf, keyOf, legacyDeadGroupName } from '../../../actors/database/schema/jobNames.ts';
import { PermanentFailure } from '../../common/handlerErrors.ts';
import { sleep } from '../../runtime/waiting.ts';
import { listings } from '../../streams/listings.ts';
import { readStream } from '../../streams/reader.ts';
import type { Append, CallOptions, Delivery } from '../../types.ts';
import type { Handled, LeaseControl } from '../../workers/plan.ts';
import { copyOf } from '../adding/appends.ts';
import type { QueueContext } from '../context.ts';
import { isJob, isOutcome, isWake, lastAppend, type Outcome, scheduleTtlSeconds, type WakeMessage } from '../layout.ts';
import { jobIn, type Runner, type Turn, turnOf } from '../working/runner.ts';
import { hurryOrphans, isBehindOrphans } from './orphans.ts';
import { isRecordOf, messagesOf, readRecord } from './records.ts';
import { resultsOf } from './results.ts';
import { endOfSequence, truncateNowAndThen } from './tidying.ts';

type Message = Delivery<unknown>;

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

export class MessageRunner {
  readonly #context: QueueContext;
  readonly #runner: Runner;
  readonly #isDeclared: () => boolean;

  constructor(context: QueueContext, runner: Runner, isDeclared: () => boolean) {
    this.#context = context;
    this.#runner = runner;
    this.#isDeclared = isDeclared;
  }

  async handle(message: Message, lease: LeaseControl): Promise<Handled> {
    const { stream, value, replayed } = message;
    const { layout } = this.#context;
    const turn = turnOf(message, lease);
    const folder = folderOf(stream);
    const key = keyOf(stream);
    if (folder === 'progress' || folder === 'attempts' || isOutcome(value)) return [];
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
    const areNoted = await listings.describeGroup(source(), legacyDeadGroupName(layout.name), boundsOf(message)).then(
      ({ lag }) => lag === 0,
      // A declared queue needs no such group. Otherwise this worker is about to create it.
      (error) => (error.code === 'GROUP_NOT_FOUND' ? this.#isDeclared() : Promise.reject(error)),
    );
    if (areNoted) return lease.confirm();
    await this.#postpone(lease);
    return false;
  }

  async #yieldToOrphans({ message, lease }: Turn): Promise<[]> {
    await hurryOrphans(this.#context, boundsOf(message));
    return this.#postpone(lease);
  }

  /** Releases the message after a short pause, which uses no try. */
  async #postpone(lease: LeaseControl): Promise<[]> {
    await sleep(this.#context.source().runtime, pauseMs);
    lease.release();
    return [];
  }

  /** Calls the handler. Resolves with undefined if the job was cancelled meanwhile, or has been released. */
  async #run(turn: Turn, id: string, record: string | undefined, addedAt = turn.message.time) {
    const { message } = turn;
    const stored = jobIn(message);
    if (message.replayed && !(await this.#mayReplay(turn))) return undefined;
    // A dead letter keeps only the time at which its schedule fired.
    const isReplayedRun = message.replayed && folderOf(message.stream) === 'schedules';
    const due = message.due ?? (isReplayedRun ? message.time : undefined);
    const watch = record === undefined ? undefined : (signal: AbortSignal) => this.#watch(record, signal);
    try {
      const run = await this.#runner.run(turn, { stored, id, recordId: id, addedAt, due, watch });
      return run && { outcome: { state: 'done', result: run.result } satisfies Outcome, attached: run.appends };
    } catch (error) {
      // A cancellation ends the lease on a job's record, but not the one on its sequence.
      const isElsewhere = record !== undefined && record !== message.stream && !message.signal.aborted;
      if (isElsewhere && (await this.#isCancelled(record, message))) return undefined;
      throw error;
    }
  }

  async #watch(stream: string, signal: AbortSignal): Promise<boolean> {
    for await (const { value } of readStream(this.#context.source(), stream, { signal }, true))
      if (isOutcome(value) && value.state === 'cancelled') return true;
    return false;
  }

  /** If the record cannot be read, the job's own error is the one to report. */
  async #isCancelled(stream: string, { signal }: Message): Promise<boolean> {
    const reading = (async () => readRecord(this.#context.source(), stream, { signal }))();
    return (await reading.catch(() => undefined))?.outcome?.state === 'cancelled';
  }
}

const isDelayed = (message: unknown): boolean => isJob(message) && (message.at ?? message.after_ms) !== undefined;
