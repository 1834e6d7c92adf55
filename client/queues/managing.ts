/**
 * Implements the calls to a queue as a whole: counting, listing, pausing, and acting on many jobs. `describe` lists a single job.
 *
 * `retry` and `cancel` send more than 1,000 ids as one call for each 1,000. If too many replays are waiting, `retry` repeats its step,
 * and fails with `LETTER_LIMIT` once that step's timeout has passed.
 */

import { noJobs } from '../../database/schema/jobNames.ts';
import { hintForSeveral, LogError, withOutcome } from '../common/errors.ts';
import { callOptions, checkOptions } from '../common/options.ts';
import { Attempts } from '../connection/attempts.ts';
import { withOneDeadline } from '../runtime/deadline.ts';
import { sleep } from '../runtime/waiting.ts';
import { keyFor } from '../streams/calls.ts';
import type { CallOptions } from '../types.ts';
import type { JobCount, JobFilterBody, JobsQuery, RouteAnswer } from '../wire.ts';
import type { QueueContext } from './context.ts';
import { declareIfUsed } from './declaring.ts';
import { checkFilter } from './filters.ts';
import { askQueue, maxIds, type QueueInput, type QueueRoute } from './requests.ts';
import { jobNotFound, listedJobOf, nodeTooOld } from './responses.ts';
import type { JobCounts, JobFilter, JobSelection, JobState, ListedJob } from './types.ts';

const pauseMs = 200;

/** Repeats a request until the queue can take it, within one timeout. Resolves with undefined if there is no such queue. */
export async function askPatiently<R extends QueueRoute>(
  context: QueueContext,
  route: R,
  input: QueueInput<R>,
  options: CallOptions,
): Promise<RouteAnswer<R> | undefined> {
  const source = context.source();
  const bounds = withOneDeadline(source, options);
  const tries = new Attempts(input.body ? 'write' : 'read');
  const key = keyFor(source);
  for (let hasDeclared = false; ;) {
    try {
      return await askQueue(context, route, { ...input, key, tries }, bounds);
    } catch (error) {
      const { code, message, outcome } = error as LogError;
      // A node refuses a filter that it does not know. For one in a body, it has no code of its own.
      if (code === 'UNKNOWN_PARAMETER' || message?.includes('unknown field')) throw withOutcome(nodeTooOld(), outcome);
      if (code === 'QUEUE_NOT_FOUND' && !hasDeclared) {
        // Prepared jobs and those of other programs do not declare their queue.
        hasDeclared = await declareIfUsed(context, bounds);
        if (hasDeclared) continue;
        return undefined;
      }
      // Workers free up space for more letters by running those that wait.
      const willPass = code === 'QUEUE_NOT_READY' || code === 'LETTER_LIMIT';
      if (!willPass || bounds.timeoutMs < 2 * pauseMs) throw error;
      await sleep(source.runtime, pauseMs, options.signal);
    }
  }
}

export async function countJobs(context: QueueContext, options: CallOptions): Promise<JobCounts> {
  checkOptions('counts', options, callOptions);
  const response = await askPatiently(context, 'GET /v1/queues/:name', { expects: 'counts' }, options);
  if (response && !('parked' in response.counts)) throw nodeTooOld();
  return response?.counts ?? noJobs();
}

export async function* listJobs<Value, Result>(
  context: QueueContext,
  filter: JobFilter,
  options: CallOptions,
): AsyncIterable<ListedJob<Value, Result>> {
  checkFilter('jobs', filter);
  checkOptions('jobs', options, callOptions);
  for (let query: JobsQuery = { ...filter }; ;) {
    const page = await askPatiently(context, 'GET /v1/queues/:name/jobs', { query, expects: 'jobs' }, options);
    for (const job of page?.jobs ?? []) yield listedJobOf(job);
    if (!page?.cursor) return;
    query = { ...query, cursor: page.cursor };
  }
}

export async function describeJob<Value, Result>(
  context: QueueContext,
  id: string,
  options: CallOptions,
): Promise<ListedJob<Value, Result>> {
  checkOptions('describe', options, callOptions);
  const input = { query: { id, value: true }, expects: 'state' } as const;
  const job = await askPatiently(context, 'GET /v1/queues/:name/job', input, options).catch((error) => {
    if (error.code !== 'JOB_NOT_FOUND') throw error;
  });
  if (!job) throw jobNotFound(context.layout.streamOf(id));
  return listedJobOf(job);
}

export async function control(context: QueueContext, action: 'pause' | 'resume', options: CallOptions): Promise<void> {
  checkOptions(action, options, callOptions);
  await askPatiently(context, `POST /v1/queues/:name/${action}`, { body: {} }, options);
}

export async function actOnJobs(
  context: QueueContext,
  action: 'retry' | 'cancel',
  selection: JobSelection<JobState>,
  options: CallOptions,
): Promise<number> {
  checkFilter(action, selection);
  checkOptions(action, options, callOptions);
  const { state, tenant, error, ids } = selection;
  // This fails at a node that would cancel the parked jobs too.
  if (action === 'cancel' && state === 'delayed') await countJobs(context, options);
  let count = 0;
  try {
    for (const part of ids ? partsOf([...new Set(ids)]) : [undefined]) {
      let cursor: string | undefined;
      do {
        const body: JobFilterBody = { state, tenant, error, ids: part, cursor };
        const step: JobCount | undefined = await askPatiently(
          context,
          `POST /v1/queues/:name/${action}`,
          { body, expects: 'count' },
          options,
        );
        if (!step) return count;
        count += step.count;
        cursor = step.cursor ?? undefined;
      } while (cursor);
    }
    return count;
  } catch (error) {
    throw error instanceof LogError ? withCount(error, count, action) : error;
  }
}

const partsOf = (ids: readonly string[]): string[][] =>
  Array.from({ length: Math.ceil(ids.length / maxIds) }, (_, i) => ids.slice(i * maxIds, (i + 1) * maxIds));

function withCount(error: LogError, count: number, action: string): LogError {
  const done = ` (at least ${count} jobs have been ${action === 'retry' ? 'retried' : 'cancelled'})`;
  return new LogError(error.code, error.message + (count > 0 ? done : ''), {
    ...error,
    cause: error.cause,
    // The node's hint is about a single request, and its key.
    ...(count > 0 && { hint: hintForSeveral(error.hint) }),
    ...(error.outcome === 'unknown' && { hint: 'Repeat the call for the remaining jobs.' }),
    outcome: count > 0 ? 'unknown' : error.outcome,
    count,
  });
}
