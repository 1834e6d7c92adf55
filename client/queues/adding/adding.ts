/** Writes jobs as appends. The outbox uses this for all routes but `add-many`, and a client without one for everything. */

import { hintForSeveral, LogError } from '../../common/errors.ts';
import { maxJoinedBytes } from '../../common/limits.ts';
import { byteLength } from '../../messages/write.ts';
import { isWorker } from '../../runtime/cloudflare.ts';
import { withOneDeadline } from '../../runtime/deadline.ts';
import {
  appendAll,
  type Duplicates,
  type EncodedAppend,
  encodeAppend,
  isOvertaken,
  type StreamSource,
} from '../../streams/calls.ts';
import { appendIfNew, flatten, isConditional } from '../../streams/conditional.ts';
import type { Append, AppendOptions, CallOptions } from '../../types.ts';
import { checkedCopy } from '../checks.ts';
import type { QueueContext } from '../context.ts';
import type { Layout } from '../layout.ts';
import type { JobOptions, PreparedJob } from '../types.ts';
import { jobAppend } from './appends.ts';
import { inOrder, newOrder, orderKeysOf } from './order.ts';

export const maxStreamsInWrite = 100;
const maxWritesInFlight = 8;

/** What a call of `add` or `addAll` has besides its jobs. */
export interface AddCall {
  readonly context: QueueContext;
  readonly source: StreamSource;
  readonly options: CallOptions;
  /** The result of an asynchronous schema. The call takes its place in the order without waiting for it. */
  readonly checking: Promise<unknown> | undefined;
  /** Gets the jobs that are left out because of their unique keys. */
  readonly duplicates: Duplicates;
}

export type NamedJob = Pick<PreparedJob, 'id' | 'stream'>;

/** The way in which a client's jobs reach the nodes. `add` and `addAll` resolve with whether each job is new. */
export interface Adder<Job extends NamedJob = NamedJob> {
  /** Fixes a job, whose value has been checked, as it is now. */
  prepare(layout: Layout, value: unknown, options: JobOptions, newId: () => string): Job;
  add(call: AddCall, job: Job): Promise<boolean>;
  addAll(call: AddCall, jobs: readonly Job[]): Promise<boolean[]>;
  /** Implements a session's `appendAll`, whose appends can be prepared jobs. */
  appendAll(source: StreamSource, appends: readonly Append[], options: AppendOptions): Promise<string[]>;
}

/** Each call makes its own requests. A browser's bundle has no space for an outbox, and the requests of a Cloudflare Worker cannot share one. */
export const directAdder: Adder<PreparedJob> = {
  prepare: (layout, value, options, newId) => jobAppend(layout, checkedCopy(value), options, newId),

  add({ source, options, checking, duplicates }, job) {
    const bounds = withOneDeadline(source, options);
    return inOrder(source, [job], bounds, () => addOne(source, job, bounds, duplicates), checking);
  },

  async addAll({ context, source, options, checking, duplicates }, jobs) {
    const batches = batchesOf(distinctOf(jobs), (job) => byteLength(JSON.stringify(job)));
    const added = new Set<PreparedJob>();
    const write = (): Promise<void> =>
      inRounds(batches, (batch) => addBatch(source, batch, added, options, duplicates).catch(context.rethrow)).catch(
        (error) => {
          throw batches.length > 1 || added.size > 0 ? partly(error, added.size, jobs.length) : error;
        },
      );
    await inOrder(source, jobs, options, write, checking);
    return jobs.map((job) => added.has(job));
  },

  appendAll(source, appends, options) {
    const frozen = freeze(appends);
    const bounds = withOneDeadline(source, options);
    return inOrder(source, appends, options, () => appendPrepared(source, frozen, { ...options, ...bounds }));
  },
};

/** Resolves with whether the job is new. */
export async function addOne(
  source: StreamSource,
  job: PreparedJob,
  options: CallOptions,
  duplicates: Duplicates,
): Promise<boolean> {
  if (job.ifNew) return (await appendIfNew(source, [job], options)).known.size === 0;
  await appendAll(source, [job, ...(job.also ?? [])], options, duplicates);
  return !duplicates[job.stream];
}

/** Writes appends that can be prepared jobs, and resolves with their offsets. Those must not change until then. */
export async function appendPrepared(
  source: StreamSource,
  appends: readonly Append[],
  options: AppendOptions,
): Promise<string[]> {
  if (!appends.some(isConditional)) return appendAll(source, appends, options);
  const { tails } = await appendIfNew(source, appends, options);
  return appends.map(({ stream }) => tails.get(stream) as string);
}

export const freeze = (appends: readonly Append[]): (Append & { readonly encoded: EncodedAppend })[] =>
  appends.map((append) => ({ ...append, encoded: encodeAppend(append) }));

/** Of two jobs with the same id, the first counts. */
export function distinctOf<Job extends NamedJob>(jobs: readonly Job[]): Job[] {
  const taken = new Set<string>();
  return jobs.filter(({ stream }) => taken.size < taken.add(stream).size);
}

/** Writes a few batches at a time, unless their order matters. */
export async function inRounds(
  batches: readonly PreparedJob[][],
  write: (batch: PreparedJob[]) => Promise<void>,
): Promise<void> {
  const width = batches.flat().some(({ also, unique }) => also ?? unique) ? 1 : maxWritesInFlight;
  for (let i = 0; i < batches.length; i += width)
    // Nothing is still being written when the caller learns of a failure.
    for (const result of await Promise.allSettled(batches.slice(i, i + width).map(write)))
      if (result.status === 'rejected') throw result.reason;
}

export function batchesOf(jobs: readonly PreparedJob[], bytesOf: (job: PreparedJob) => number): PreparedJob[][] {
  const batches: PreparedJob[][] = [];
  let streams = Infinity;
  let bytes = 0;
  for (const job of jobs) {
    const ownStreams = job.also ? 2 : 1;
    const ownBytes = bytesOf(job);
    if (streams + ownStreams > maxStreamsInWrite || bytes + ownBytes > maxJoinedBytes) {
      batches.push([]);
      streams = 0;
      bytes = 0;
    }
    batches.at(-1)?.push(job);
    streams += ownStreams;
    bytes += ownBytes;
  }
  return batches;
}

/** A refusal names only one job that is known, and there may be many. So then each job goes by itself. */
export async function addBatch(
  source: StreamSource,
  batch: PreparedJob[],
  added: Set<PreparedJob>,
  options: CallOptions,
  duplicates: Duplicates,
): Promise<void> {
  try {
    await appendAll(source, flatten(batch, new Set()), options, duplicates);
    for (const job of batch) if (!duplicates[job.stream]) added.add(job);
  } catch (error) {
    if (!isOvertaken(error as LogError)) throw error;
    const order = newOrder();
    let failure: unknown;
    const add = async (job: PreparedJob): Promise<void> => {
      try {
        if (!failure && (await addOne(source, job, options, duplicates))) added.add(job);
      } catch (error) {
        failure ??= error;
      }
    };
    if (isWorker || batch.some(({ unique }) => unique)) for (const job of batch) await add(job);
    else
      await Promise.all(
        batch.map((job) => order.run(source, orderKeysOf([job]), { timeoutMs: Infinity }, () => add(job))),
      );
    if (failure) throw failure;
  }
}

/** The error of one write, for a call that has several. */
export function partly(error: unknown, added: number, all: number): unknown {
  if (!(error instanceof LogError)) return error;
  return new LogError(error.code, `${error.message} (at least ${added} of the ${all} jobs have been added)`, {
    ...error,
    cause: error.cause,
    outcome: 'unknown',
    hint: `${hintForSeveral(error)} Repeating the call is safe if the jobs have ids.`.trim(),
  });
}
