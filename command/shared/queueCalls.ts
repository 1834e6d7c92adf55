/** The routes below `/v1/queues`, with the fields that a node sends. Before log format 8, all of them reject with FORMAT_TOO_OLD. */

import { elementsOf, membersOf, oneLine } from '../../actors/protocol/formats/json.ts';
import { askLines, objectIn } from '../../client/raw.ts';
import type { JobCount, JobFilterBody, JobPage, QueueJson } from '../../client/wire.ts';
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
