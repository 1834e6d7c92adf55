/** Writes jobs as appends. The outbox uses this for all routes but `add-many`, and a client without one for everything. */

import { hintForSeveral, LogError } from '../../common/errors.ts';
import { maxJoinedBytes, maxStreamsInWrite, maxWritesInFlight } from '../../common/limits.ts';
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
import type { PreparedJob } from '../types.ts';

/** Resolves with whether the job is new. */
export async function addOne(
  source: StreamSource,
  job: PreparedJob,
  options: CallOptions,
  duplicates: Duplicates,
): Promise<boolean> {
  if (job.ifNew) return (await appendIfNew(source, [job], options)).known.size === 0;
  await appendAll(source, flatten([job], new Set()), options, duplicates);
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

/** A spread loses inherited fields, so the two that are needed after the encoding are copied by name. */
export const freeze = (appends: readonly Append[]): (Append & { readonly encoded: EncodedAppend })[] =>
  appends.map((append) => ({
    ...append,
    encoded: encodeAppend(append),
    stream: append.stream,
    expected: append.expected,
  }));

/** Of two jobs with the same id, the first counts. */
export function distinctOf<Job extends Pick<Append, 'stream'>>(jobs: readonly Job[]): Job[] {
  const taken = new Set<string>();
  return jobs.filter(({ stream }) => taken.size < taken.add(stream).size);
}

/** Writes a few jobs or batches at a time, unless their order matters. */
export async function inRounds<Part extends PreparedJob | PreparedJob[]>(
  parts: readonly Part[],
  write: (part: Part) => Promise<void>,
): Promise<void> {
  const width = (parts.flat() as PreparedJob[]).some(({ also, unique }) => also ?? unique) ? 1 : maxWritesInFlight;
  for (let i = 0; i < parts.length; i += width)
    // Nothing is still being written when the caller learns of a failure.
    for (const result of await Promise.allSettled(parts.slice(i, i + width).map(write)))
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

/** Calls `write` for each job, in an order that keeps that of their sequences and keys. It stops at a failure. */
export type WriteEach = (jobs: readonly PreparedJob[], write: (job: PreparedJob) => Promise<void>) => Promise<void>;

/** A refusal names only one job that is known, and there may be many. So then each job goes by itself. */
export async function addBatch(
  source: StreamSource,
  batch: PreparedJob[],
  added: Set<PreparedJob>,
  options: CallOptions,
  duplicates: Duplicates,
  writeEach: WriteEach = inRounds,
): Promise<void> {
  try {
    await appendAll(source, flatten(batch, new Set()), options, duplicates);
    for (const job of batch) if (!duplicates[job.stream]) added.add(job);
  } catch (error) {
    if (!isOvertaken(error as LogError)) throw error;
    await writeEach(batch, async (job) => {
      if (await addOne(source, job, options, duplicates)) added.add(job);
    });
  }
}

/** The error of one write, for a call that has several. */
export function partly(error: unknown, added: number, all: number): unknown {
  if (!(error instanceof LogError)) return error;
  return new LogError(error.code, `${error.message} (at least ${added} of the ${all} jobs have been added)`, {
    ...error,
    cause: error.cause,
    outcome: 'unknown',
    hint: `${hintForSeveral(error.hint)} Repeating the call is safe if the jobs have ids.`.trim(),
  });
}
