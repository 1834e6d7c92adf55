/** The calls below `/v1/queues`. */

import type { AnswerOf, SentQueryOf } from '../../api/call.ts';
import type { getJob, listJobs } from '../../api/jobs.ts';
import type { getQueueActivity } from '../../api/queues.ts';
import type { JobCounts, JobState } from '../../client/index.ts';
import type { JobCount, QueueDeletionBody, QueueDeletionStep, QueueJson } from '../../client/wire.ts';
import { errorCode } from '../../protocol/unknown.ts';
import { call, list } from '../api.ts';

/** With these, the nodes do not know the states of a queue's jobs, and the pages fall back on its group (fromStreams/). */
const codesWithoutStates = ['QUEUE_NOT_FOUND', 'QUEUE_NOT_READY'];
export const lacksStates = (error: { readonly code?: string }): boolean => codesWithoutStates.includes(`${error.code}`);

export type ListedJob = AnswerOf<typeof getJob>;

/** An empty `tenant` stands for all. */
export interface Filter {
  readonly state: JobState;
  readonly tenant?: string;
  readonly id?: string;
}

/** The first step of a call has asked the leader, so the others need not. */
const continuing = (cursor: string) => (cursor ? ({ cursor, consistency: 'session' } as const) : {});

export const listQueues = (signal: AbortSignal): Promise<QueueJson[]> =>
  list('GET /v1/queues', { signal }).catch((error) => (lacksStates(error) ? [] : Promise.reject(error)));

export const countsOf = async (queue: string, signal: AbortSignal): Promise<JobCounts> =>
  (await call('GET /v1/queues/:name', { params: { name: queue }, signal })).counts;

/** With a tenant, the node goes through all jobs in the state. */
export async function countOf(queue: string, { state, tenant }: Filter, signal: AbortSignal): Promise<number> {
  if (!tenant) return (await countsOf(queue, signal))[state];
  const params = { name: queue };
  let count = 0;
  for (let cursor: string | null = ''; cursor !== null;) {
    const step: JobCount = await call('GET /v1/queues/:name/count', {
      params,
      query: { state, tenant, ...continuing(cursor) },
      signal,
    });
    count += step.count;
    cursor = step.cursor;
  }
  return count;
}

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
    if (lacksStates(error as object) || errorCode(error) === 'QUEUE_DELETING') return [];
    throw error;
  }
}

/** One step of retrying or cancelling. Its state makes sure that a job which has moved on is left alone. */
export function stepOf(
  queue: string,
  action: 'retry' | 'cancel',
  { state, tenant, id }: Filter,
  cursor: string,
): Promise<JobCount> {
  const body = {
    state,
    tenant: tenant || undefined,
    ids: id === undefined ? undefined : [id],
    cursor: cursor || undefined,
  };
  return call(`POST /v1/queues/:name/${action}`, { params: { name: queue }, body });
}

export const stepOfDeletion = (queue: string, body: QueueDeletionBody): Promise<QueueDeletionStep> =>
  call('POST /v1/queues/:name/delete', { params: { name: queue }, body });

export type QueueActivity = AnswerOf<typeof getQueueActivity>;
export type Durations = NonNullable<QueueActivity['running']>;

export const activityOf = (
  queue: string,
  range: SentQueryOf<typeof getQueueActivity>['range'],
  signal: AbortSignal,
): Promise<QueueActivity> =>
  call('GET /v1/queues/:name/activity', { params: { name: queue }, query: { range }, signal });
