/** The routes below `/v1/queues`, with the fields that a node sends. */

import type { AnswerOf } from '../../api/call.ts';
import type { getJob } from '../../api/jobs.ts';
import { askLines, objectIn } from '../../client/raw.ts';
import type { JobCount, JobFilterBody, JobPage, QueueJson } from '../../client/wire.ts';
import { elementsOf, membersOf, oneLine } from '../../protocol/formats/json.ts';
import type { StreamCalls } from './streamCalls.ts';

export type JobFilter = Omit<JobFilterBody, 'cursor'>;

const isCursor = (cursor: unknown): boolean => cursor === null || typeof cursor === 'string';

export const listQueues = ({ source }: StreamCalls, signal: AbortSignal): Promise<QueueJson[]> =>
  askLines(source, '/v1/queues', { signal }, 'queue');

export function describeQueue(calls: StreamCalls, queue: string): Promise<QueueJson> {
  return calls.get(`/v1/queues/${queue}`, {}, (text) => {
    const found: QueueJson = objectIn(text);
    return found.counts && found;
  });
}

/** Each job is a line of JSON. It is not parsed, so large numbers stay exact. */
export function pageOfJobs(
  calls: StreamCalls,
  queue: string,
  query: Readonly<Record<string, string>>,
): Promise<Pick<JobPage, 'cursor'> & { readonly lines: readonly string[] }> {
  return calls.get(`/v1/queues/${queue}/jobs`, query, (text) => {
    const { cursor } = objectIn(text);
    const jobs = isCursor(cursor) ? elementsOf(membersOf(text.trim())?.get('jobs')) : undefined;
    return jobs && { cursor, lines: jobs.map(oneLine) };
  });
}

/** What a node says about a job's steps and its parent. The library's `status` leaves these out. */
export type StepFacts = Pick<AnswerOf<typeof getJob>, 'has_steps' | 'parked' | 'awaits' | 'parent'>;

export function stepFactsOf(calls: StreamCalls, queue: string, id: string): Promise<StepFacts> {
  return calls.get(`/v1/queues/${queue}/job`, { id }, (text) => {
    const { state, has_steps, parked, awaits, parent } = objectIn(text);
    return state && { has_steps, parked, awaits, parent };
  });
}

/** Each step is a line of JSON, as in `pageOfJobs`. */
export function listSteps(calls: StreamCalls, queue: string, id: string): Promise<string[]> {
  return calls.get(`/v1/queues/${queue}/steps`, { id }, (text) =>
    elementsOf(membersOf(text.trim())?.get('steps'))?.map(oneLine),
  );
}

/** `body` is JSON, so that the event's data keeps its digits. */
export async function sendEvent(calls: StreamCalls, queue: string, body: string): Promise<void> {
  const call = {
    path: `/v1/queues/${queue}/send`,
    isKeyed: true,
    headers: { 'Content-Type': 'application/json' },
    body,
  };
  await calls.write(call, ({ headers }) => headers.get('Lamport-Time') ?? undefined);
}

export function stepOfAction(
  calls: StreamCalls,
  queue: string,
  action: 'retry' | 'cancel',
  body: JobFilterBody,
): Promise<JobCount> {
  const headers = { 'Content-Type': 'application/json' };
  return calls.write(
    { path: `/v1/queues/${queue}/${action}`, isKeyed: true, headers, body: JSON.stringify(body) },
    (_, text) => {
      const { count, cursor } = objectIn(text);
      return Number.isInteger(count) && isCursor(cursor) ? { count, cursor } : undefined;
    },
  );
}
