/** The calls below `/v1/queues`. */

import type { AnswerOf, SentQueryOf } from '../../api/call.ts';
import type { getJob, listJobs } from '../../api/jobs.ts';
import type { getQueueActivity } from '../../api/queues.ts';
import type { JobCounts, JobState } from '../../client/index.ts';
import type {
  CountedQueue,
  JobCount,
  JobFilterBody,
  QueueDeletionBody,
  QueueDeletionStep,
  QueueJson,
} from '../../client/wire.ts';
import { listAt, post } from '../api.ts';
import { timeoutMs } from './streams.ts';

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

type Query = Readonly<Record<string, string | number | undefined>>;

async function get<Answer>(queue: string, route: string, query: Query, signal: AbortSignal): Promise<Answer> {
  const given = Object.entries(query).flatMap(([name, value]) => (value ? [[name, value] as const] : []));
  const [answer] = await listAt<Answer>(`/v1/queues/${queue}${route}`, Object.fromEntries(given), signal, timeoutMs);
  return answer as Answer;
}

/** The first step of a call has asked the leader, so the others need not. */
const continuing = (cursor: string): Query => (cursor ? { cursor, consistency: 'session' } : {});

export const listQueues = (signal: AbortSignal): Promise<QueueJson[]> =>
  listAt<QueueJson>('/v1/queues', {}, signal, timeoutMs).catch((error) =>
    lacksStates(error) ? [] : Promise.reject(error),
  );

export const countsOf = async (queue: string, signal: AbortSignal): Promise<JobCounts> =>
  (await get<CountedQueue>(queue, '', {}, signal)).counts;

/** With a tenant, the node goes through all jobs in the state. */
export async function countOf(queue: string, { state, tenant }: Filter, signal: AbortSignal): Promise<number> {
  if (!tenant) return (await countsOf(queue, signal))[state];
  let count = 0;
  for (let cursor: string | null = ''; cursor !== null;) {
    const step: JobCount = await get(queue, '/count', { state, tenant, ...continuing(cursor) }, signal);
    count += step.count;
    cursor = step.cursor;
  }
  return count;
}

export type Page = AnswerOf<typeof listJobs>;

/** The node's pages can be short or empty, so this goes on until it has `limit` jobs. The first page has the cursor ''. */
export async function pageOf(
  queue: string,
  filter: Filter,
  from: string,
  limit: number,
  signal: AbortSignal,
): Promise<Page> {
  const jobs: ListedJob[] = [];
  let cursor: string | null = from;
  while (cursor !== null && jobs.length < limit) {
    const page: Page = await get(
      queue,
      '/jobs',
      { ...filter, limit: limit - jobs.length, ...continuing(cursor) },
      signal,
    );
    jobs.push(...page.jobs);
    cursor = page.cursor;
  }
  return { jobs, cursor };
}

/** One step of retrying or cancelling. Its state makes sure that a job which has moved on is left alone. */
export async function stepOf(
  queue: string,
  action: string,
  { state, tenant, id }: Filter,
  cursor: string,
): Promise<JobCount> {
  const body: JobFilterBody = {
    state,
    tenant: tenant || undefined,
    ids: id === undefined ? undefined : [id],
    cursor: cursor || undefined,
  };
  return (await post(`/v1/queues/${queue}/${action}`, body)).json();
}

export const stepOfDeletion = async (queue: string, body: QueueDeletionBody): Promise<QueueDeletionStep> =>
  (await post(`/v1/queues/${queue}/delete`, body)).json();

export type QueueActivity = AnswerOf<typeof getQueueActivity>;
export type Durations = NonNullable<QueueActivity['running']>;

export const activityOf = (
  queue: string,
  range: SentQueryOf<typeof getQueueActivity>['range'],
  signal: AbortSignal,
): Promise<QueueActivity> => get(queue, '/activity', { range }, signal);
