/** Writes prepared jobs, in few writes if there are many. */

import { LogError } from '../../common/errors.ts';
import { maxJoinedBytes } from '../../common/limits.ts';
import { byteLength } from '../../messages/write.ts';
import { isWorker } from '../../runtime/cloudflare.ts';
import { withOneDeadline } from '../../runtime/deadline.ts';
import {
  appendAll,
  type Duplicates,
  encodeAppend,
  type FrozenAppend,
  isOvertaken,
  type StreamSource,
} from '../../streams/calls.ts';
import { appendIfNew, flatten, isConditional } from '../../streams/conditional.ts';
import type { Append, AppendOptions, CallOptions } from '../../types.ts';
import type { PreparedJob } from '../types.ts';
import { inOrder, newOrder, orderKeysOf } from './order.ts';

const maxStreamsInWrite = 100;
const maxWritesInFlight = 8;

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

/** Implements a session's `appendAll`, whose appends can be prepared jobs. */
export async function appendInOrder(
  source: StreamSource,
  appends: readonly Append[],
  options: AppendOptions,
): Promise<string[]> {
  if (!appends.some(isConditional)) return appendAll(source, appends, options);
  const bounds = withOneDeadline(source, options);
  const frozen = appends.map((append): FrozenAppend => ({ ...append, encoded: encodeAppend(append) }));
  const write = () => appendIfNew(source, frozen, { ...options, ...bounds });
  const { tails } = await inOrder(source, appends, options, write);
  return appends.map(({ stream }) => tails.get(stream) as string);
}

/** Resolves with whether each job is new. Of two with the same id, the first counts. */
export async function appendJobs(
  source: StreamSource,
  jobs: readonly PreparedJob[],
  options: CallOptions,
  duplicates: Duplicates,
  rethrow: ((error: unknown) => never) | undefined,
): Promise<boolean[]> {
  const taken = new Set<string>();
  const distinct = jobs.filter(({ stream }) => taken.size < taken.add(stream).size);
  const batches = batchesOf(distinct);
  const width = distinct.some(({ also, unique }) => also ?? unique) ? 1 : maxWritesInFlight;
  const added = new Set<PreparedJob>();
  for (let i = 0; i < batches.length; i += width) {
    const writes = batches
      .slice(i, i + width)
      .map((batch) => addBatch(source, batch, added, options, duplicates).catch(rethrow));
    // Nothing is still being written when the caller learns of a failure.
    const failure = (await Promise.allSettled(writes)).find((result) => result.status === 'rejected');
    if (failure)
      throw batches.length > 1 || added.size > 0 ? partly(failure.reason, added.size, jobs.length) : failure.reason;
  }
  return jobs.map((job) => added.has(job));
}

function batchesOf(jobs: readonly PreparedJob[]): PreparedJob[][] {
  const batches: PreparedJob[][] = [];
  let streams = Infinity;
  let bytes = 0;
  for (const job of jobs) {
    const ownStreams = job.also ? 2 : 1;
    const ownBytes = byteLength(JSON.stringify(job));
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
async function addBatch(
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

function partly(error: unknown, added: number, all: number): unknown {
  if (!(error instanceof LogError)) return error;
  return new LogError(error.code, `${error.message} (at least ${added} of the ${all} jobs have been added)`, {
    ...error,
    cause: error.cause,
    outcome: 'unknown',
    hint: `${error.hint ?? ''} Repeating the call is safe if the jobs have ids.`.trim(),
  });
}
