/**
 * Names the jobs of a queue, and works out why one has not run. database/schema/jobNames.ts describes the streams. Pure.
 *
 * A queue is said to have no worker in only two cases: it has no consumer group, or jobs have been ready for 30 seconds while none
 * has finished and none is running now.
 */

import type { AnswerOf } from '../../api/call.ts';
import type { getJob } from '../../api/jobs.ts';
import type { GroupSummary, JobStatus } from '../../client/index.ts';
import type { GroupJson } from '../../client/wire.ts';
import { jobsPrefix, queueNameOf, queueNamePattern, streamsOf } from '../../database/schema/jobNames.ts';
import { asRecord } from '../../protocol/unknown.ts';

export type LimitCause = NonNullable<GroupSummary['waits_for']>;
/** A line of `GET /v1/groups?stream=`. */
export type Standing = GroupJson;

type Job = AnswerOf<typeof getJob>;

/** A job as a node describes it. Whoever may write to its streams can store anything as its tries and headers. */
export interface ShownJob extends Partial<Omit<Job, 'state' | 'attempts' | 'headers'>> {
  readonly state: JobStatus['state'];
  readonly attempts?: readonly unknown[];
  readonly headers?: object | undefined;
}

export const isQueueName = (name: string): boolean => queueNamePattern.test(name);
/** Whether this group runs a queue. Unlike `workersOf`, it does not need the group NAME.dead, which a token may not see. */
export const runsQueue = ({ group, streams }: Pick<GroupSummary, 'group' | 'streams'>): boolean =>
  streams === streamsOf(group);

/** The library's type leaves out the `queue` that a node adds to a queue's group. */
export const isBeingDeleted = (group: GroupSummary): boolean => 'queue' in group && !!asRecord(group.queue).deleting;

export function queueIn(stream: string): string | undefined {
  const name = queueNameOf(stream);
  return name !== undefined && isQueueName(name) ? name : undefined;
}

/** The listings that find all queues under the prefixes that a token may read. */
export function listingsFor(readable: readonly string[]): { readonly prefix: string; readonly limit: number }[] {
  if (readable.some((prefix) => jobsPrefix.startsWith(prefix))) return [{ prefix: jobsPrefix, limit: 1_000 }];
  return readable
    .filter((prefix) => prefix.startsWith(jobsPrefix))
    .map((prefix) => ({ prefix, limit: queueIn(prefix) ? 1 : 1_000 }));
}

/** The id in a sequence's copy of a job. Anyone who may write to the stream can put anything there. */
export function idOf(message: unknown): string | undefined {
  const { id } = asRecord(message);
  return typeof id === 'string' && /^\P{Cs}{1,255}$/u.test(id) ? id : undefined;
}

export type Reason =
  | { readonly kind: 'hidden' | 'noGroup' | 'queuePaused' | 'streamPaused' | 'tenantPaused' | 'archive' }
  | { readonly kind: 'running'; readonly worker: string; readonly leaseMs: number }
  | { readonly kind: 'sequence'; readonly earlier: string | undefined }
  | { readonly kind: 'backingOff'; readonly untilMs: number }
  | { readonly kind: 'limit'; readonly cause: LimitCause; readonly untilMs: number | undefined }
  | { readonly kind: 'noWorker'; readonly seconds: number }
  | { readonly kind: 'turn'; readonly running: number };

export interface Evidence {
  /** The queue's group, with its position in the stream from which the job is delivered. */
  readonly group: Standing | undefined;
  /** Whether the user may see that group. Only then does its absence mean anything. */
  readonly seesGroup: boolean;
  /** The job that is next in the same sequence, unless that is this one. */
  readonly earlier?: string | undefined;
}

/** Adds the details to what the nodes say about an unfinished job that is due. */
export function reasonOfJob(job: ShownJob, { group, seesGroup, earlier }: Evidence): Reason {
  if (!group) return { kind: seesGroup ? 'noGroup' : 'hidden' };
  if (job.state === 'running') return { kind: 'running', worker: job.worker ?? '', leaseMs: group.lease_ms };
  if (job.waits_for === 'pause') return { kind: findPause(group) };
  if (job.state === 'retrying') return { kind: 'backingOff', untilMs: Date.parse(job.until ?? '') };
  if (job.waits_for === 'sequence') return { kind: 'sequence', earlier };
  return group.position?.waits_for_archive ? { kind: 'archive' } : reasonOfReady(group, job.limit);
}

function findPause({ paused, position }: Standing): 'queuePaused' | 'streamPaused' | 'tenantPaused' {
  if (paused || !position) return 'queuePaused';
  return position.paused ? 'streamPaused' : position.tenant ? 'tenantPaused' : 'queuePaused';
}

function reasonOfReady({ position, stalled, leased }: Standing, cause: LimitCause | undefined): Reason {
  if (cause === 'tenant_pause') return { kind: 'tenantPaused' };
  if (cause) {
    const untilMs = position?.waits_until ? Date.parse(position.waits_until) : undefined;
    return { kind: 'limit', cause, untilMs };
  }
  // An idle worker leaves no trace, so only a stall shows that there is none.
  if (stalled?.cause === 'unclaimed') return { kind: 'noWorker', seconds: stalled.seconds };
  return { kind: 'turn', running: leased };
}

/** The start of a text that may be long. It does not split a surrogate pair. */
export const cut = (text: string, length: number): string =>
  text.length > length ? `${text.slice(0, length).replace(/\p{Cs}$/u, '')}…` : text;
