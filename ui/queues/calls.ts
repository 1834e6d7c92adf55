/** The reads below `/v1/queues`. */

import type { AnswerOf, SentQueryOf } from '../../api/call.ts';
import type { countJobs, getJob, listJobs } from '../../api/jobs.ts';
import type { getQueueActivity } from '../../api/queues.ts';
import type { JobCounts, JobState } from '../../client/index.ts';
import type { JobCount, QueueJson } from '../../client/wire.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { call, list } from '../api.ts';
import type { ErrorCount } from './failures.ts';

/** With these, the nodes do not know the states of a queue's jobs. */
const codesWithoutStates = ['QUEUE_NOT_FOUND', 'QUEUE_NOT_READY'];
export const lacksStates = (error: unknown): boolean => codesWithoutStates.includes(errorCode(error));

export type ListedJob = AnswerOf<typeof getJob>;

/** An empty `tenant` stands for all. */
export interface Filter {
  readonly state: JobState;
  readonly tenant?: string;
  readonly errorKind?: string;
  readonly id?: string;
  /** Chosen jobs, instead of all that match. */
  readonly ids?: readonly string[];
}

/** The first step of a call has asked the leader, so the others need not. */
const continuing = (cursor: string) => (cursor ? ({ cursor, consistency: 'session' } as const) : {});

export const listQueues = (signal: AbortSignal): Promise<QueueJson[]> =>
  list('GET /v1/queues', { signal }).catch((error) => (lacksStates(error) ? [] : Promise.reject(error)));

export const countsOf = async (queue: string, signal: AbortSignal): Promise<JobCounts> =>
  (await call('GET /v1/queues/:name', { params: { name: queue }, signal })).counts;

async function countInSteps(
  queue: string,
  query: SentQueryOf<typeof countJobs>,
  signal: AbortSignal,
): Promise<JobCount[]> {
  const params = { name: queue };
  const steps: JobCount[] = [];
  for (let cursor: string | null = ''; cursor !== null; cursor = steps.at(-1)?.cursor ?? null)
    steps.push(
      await call('GET /v1/queues/:name/count', { params, query: { ...query, ...continuing(cursor) }, signal }),
    );
  return steps;
}

/** With a tenant or an error, the node goes through all jobs in the state. */
export async function countOf(
  queue: string,
  { state, tenant, errorKind }: Filter,
  signal: AbortSignal,
): Promise<number> {
  if (!tenant && !errorKind) return (await countsOf(queue, signal))[state];
  const steps = await countInSteps(queue, { state, tenant: tenant || undefined, error_kind: errorKind }, signal);
  return steps.reduce((sum, { count }) => sum + count, 0);
}

/** The errors of all jobs in the state. One kind can be listed several times. */
export const countErrors = async (queue: string, state: JobState, signal: AbortSignal): Promise<ErrorCount[]> =>
  (await countInSteps(queue, { state, by_error: true }, signal)).flatMap(({ errors = [] }) => errors);

export type Page = AnswerOf<typeof listJobs>;

/** The node's pages can be short or empty, so this goes on until it has `limit` jobs. The first page has the cursor ''. */
export async function pageOf(
  queue: string,
  { state, tenant, idPrefix }: Filter & { readonly idPrefix?: string },
  from: string,
  limit: number,
  signal: AbortSignal,
): Promise<Page> {
  const jobs: ListedJob[] = [];
  let cursor: string | null = from;
  while (cursor !== null && jobs.length < limit) {
    const query = {
      state,
      tenant: tenant || undefined,
      id_prefix: idPrefix,
      limit: limit - jobs.length,
      ...continuing(cursor),
    };
    const page: Page = await call('GET /v1/queues/:name/jobs', { params: { name: queue }, query, signal });
    jobs.push(...page.jobs);
    cursor = page.cursor;
  }
  return { jobs, cursor };
}

/** The ids of the dead jobs that begin like this. A queue whose states the nodes do not know has none. */
export async function findDeadIds(
  queue: string,
  idPrefix: string,
  limit: number,
  signal: AbortSignal,
): Promise<string[]> {
  try {
    return (await pageOf(queue, { state: 'dead', idPrefix }, '', limit, signal)).jobs.map(({ id }) => id);
  } catch (error) {
    if (lacksStates(error) || errorCode(error) === 'QUEUE_DELETING') return [];
    throw error;
  }
}

export type QueueActivity = AnswerOf<typeof getQueueActivity>;
export type Durations = NonNullable<QueueActivity['running']>;

export const activityOf = (
  queue: string,
  range: SentQueryOf<typeof getQueueActivity>['range'],
  signal: AbortSignal,
): Promise<QueueActivity> =>
  call('GET /v1/queues/:name/activity', { params: { name: queue }, query: { range }, signal });
