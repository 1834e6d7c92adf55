/** The routes below `/v1/queues`, with the fields that a node sends. Before log format 8, all of them reject with FORMAT_TOO_OLD. */

import { randomUUID } from 'node:crypto';
import { elementsOf, membersOf, oneLine } from '../../actors/protocol/formats/json.ts';
import type { JobState } from '../../actors/protocol/jobs/names.ts';
import { askLines, objectIn } from '../../client/raw.ts';
import type { StreamCalls } from './streamCalls.ts';

export interface ListedQueue {
  readonly queue: string;
  readonly paused: boolean;
  readonly ready: boolean;
  /** A queue that is not ready has none. */
  readonly counts?: Readonly<Record<JobState, number>>;
}

export interface JobFilter {
  readonly state?: JobState;
  readonly tenant?: string;
  readonly ids?: readonly string[];
}

/** A part of a listing, or of an action on many jobs. The last one has no cursor. */
interface Step {
  readonly cursor: string | null;
}

const isCursor = (cursor: unknown): boolean => cursor === null || typeof cursor === 'string';

export const listQueues = ({ source }: StreamCalls, signal: AbortSignal): Promise<ListedQueue[]> =>
  askLines(source, '/v1/queues', { signal }, 'queue');

export function describeQueue(calls: StreamCalls, queue: string): Promise<ListedQueue> {
  return calls.get(`/v1/queues/${queue}`, {}, (text) => {
    const found: ListedQueue = objectIn(text);
    return found.counts && found;
  });
}

/** Each job is a line of JSON. It is not parsed, so large numbers stay exact. */
export function pageOfJobs(
  calls: StreamCalls,
  queue: string,
  query: Readonly<Record<string, string>>,
): Promise<Step & { readonly lines: readonly string[] }> {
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
  body: JobFilter & { readonly cursor?: string },
): Promise<Step & { readonly count: number }> {
  const headers = { 'Content-Type': 'application/json', 'Idempotency-Key': randomUUID() };
  return calls.write({ path: `/v1/queues/${queue}/${action}`, headers, body: JSON.stringify(body) }, (_, text) => {
    const { count, cursor } = objectIn(text);
    return Number.isInteger(count) && isCursor(cursor) ? { count, cursor } : undefined;
  });
}
