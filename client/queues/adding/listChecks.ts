/**
 * Finds the jobs of an `addAll` that the nodes would refuse, before any job is written. Each error has the class and the code that
 * writing the job would bring. Whatever some node might accept is left to the nodes. Pure.
 *
 * An error names the index of the invalid job, unless an asynchronous schema has refused it. The small client for browsers does
 * without this file, so it checks only types and the schema, and names no index.
 */

import { asRecord } from '../../../protocol/unknown.ts';
import { LogError } from '../../common/errors.ts';
import { maxBodyBytes, maxDelayMs, maxNameBytes, maxTenantBytes, worstPriority } from '../../common/limits.ts';
import { byteLength } from '../../messages/write.ts';
import { isDate } from '../../runtime/realms.ts';
import { encodeAppend } from '../../streams/calls.ts';
import { asJobError, withIndex } from '../failures.ts';
import type { PreparedJob } from '../types.ts';
import { batchesOf } from './adding.ts';
import { bytesOf, type OutgoingJob } from './outgoingJob.ts';

type ListedJob = Pick<OutgoingJob, 'append' | 'length'>;

/** Checks the `distinct` jobs, because only those are written. The error names the job's index in `all`. */
export function checkList(queue: string, distinct: readonly ListedJob[], all: readonly ListedJob[]): void {
  const refuse = (job: PreparedJob, error: Error): never => {
    const index = all.findIndex(({ append }) => append === job);
    throw withIndex(asJobError(queue, error), index);
  };
  for (const job of distinct) {
    const flaw = findFlaw(job.append);
    if (flaw) refuse(job.append, refusal('PARAMETER_INVALID', `invalid job: ${flaw}`));
    if (isTooLarge(job)) refuse(job.append, refusal('BODY_TOO_LARGE', 'the job is too large'));
  }
  if (distinct.some(({ append }) => append.also && append.tenant)) checkTenants(distinct, refuse);
}

const refusal = (code: string, message: string): LogError => new LogError(code, message, { outcome: 'not_done' });

/** JSON may turn any other value into a valid one, or drop it. */
const isSentAsItIs = (value: unknown): boolean =>
  typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value);

function findFlaw({ stream, also, values, tenant, priority }: PreparedJob): string | undefined {
  if (isSentAsItIs(priority) && !(Number.isInteger(priority) && isBetween(priority, 1, worstPriority)))
    return `"priority" must be an integer from 1 to ${worstPriority}`;
  if (isSentAsItIs(tenant) && !isTenant(tenant))
    return `"tenant" must be a string of 1 to ${maxTenantBytes} bytes, without control characters`;
  const { at, after_ms: afterMs } = asRecord(values?.[0]);
  if ((isSentAsItIs(afterMs) || typeof afterMs === 'number') && !isBetween(afterMs, 0, maxDelayMs))
    return '"after_ms" must be a number from 0 to ten years';
  if ((isSentAsItIs(at) || isDate(at)) && !mayBeTime(isDate(at) ? at.toJSON() : at))
    return '"at" must be a time from 1970 on with its zone, such as 2030-01-31T09:00:00Z';
  return findFlawInName(stream) ?? (also?.[0] && findFlawInName(also[0].stream));
}

const isBetween = (value: unknown, min: number, max: number): boolean =>
  typeof value === 'number' && value >= min && value <= max;

const isTenant = (value: unknown): boolean =>
  typeof value === 'string' && /^[^\p{Cc}\p{Cs}]+$/u.test(value) && byteLength(value) <= maxTenantBytes;

const timeForm = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d.*(Z|[+-]\d\d:?\d\d)$/i;
const mayBeTime = (value: unknown): boolean =>
  typeof value === 'string' && timeForm.test(value) && Date.parse(value.replace(' ', 'T')) >= 0;

/** These are the nodes' words, which `asJobError` turns into those of jobs. */
function findFlawInName(stream: string): string | undefined {
  // Counting bytes is slow, and a UTF-16 unit has at most three.
  if (3 * stream.length > maxNameBytes && byteLength(stream) > maxNameBytes)
    return `a stream name has at most ${maxNameBytes} bytes, but this one has ${byteLength(stream)}`;
  return /\p{Cs}/u.test(stream) ? 'a stream name must be Unicode text' : undefined;
}

/** Only the messages count here, because the rest of a request depends on its route. */
function isTooLarge({ append, length }: ListedJob): boolean {
  if (3 * length <= maxBodyBytes) return false;
  const messages = [append, ...(append.also ?? [])].flatMap((each) => encodeAppend(each).items);
  return messages.reduce((sum, message) => sum + byteLength(message), 0) > maxBodyBytes;
}

/** One write cannot give a sequence two tenants. Of two writes, the nodes refuse the second, unless they leave one of the jobs out. */
function checkTenants(jobs: readonly ListedJob[], refuse: (job: PreparedJob, error: Error) => never): void {
  const latest = new Map<string, PreparedJob>();
  const appends = jobs.map(({ append }) => append);
  for (const batch of batchesOf(appends, bytesOf))
    for (const job of batch) {
      const sequence = job.also?.[0]?.stream;
      if (!sequence || typeof job.tenant !== 'string') continue;
      const earlier = latest.get(sequence) ?? job;
      latest.set(sequence, job);
      if (earlier.tenant === job.tenant) continue;
      if (batch.includes(earlier)) refuse(job, new TypeError(`${sequence} cannot belong to two tenants`));
      if ([earlier, job].some(({ ifNew, unique }) => ifNew || unique)) continue;
      const message = `the stream "${sequence}" cannot belong to two tenants`;
      refuse(job, new LogError('STREAM_CONFLICT', message, { outcome: 'not_done', stream: sequence }));
    }
}
