/** Turns a new job into the appends that the library would send for it. Pure. */

import type { BodyOf } from '../../api/call.ts';
import { maxBodyBytes } from '../../api/content.ts';
import { HttpError } from '../../api/errors.ts';
import type { addJob } from '../../api/jobs.ts';
import { timeText } from '../../database/schema/envelopes.ts';
import { lastPartOf, ownTimer, streamOf } from '../../database/schema/jobNames.ts';
import { maxTextBytes, nameError, timerLimits } from '../../database/schema/limits.ts';
import { type AppendRequest, noMessage } from '../../database/schema/requests.ts';
import type { Step } from '../../database/schema/steps.ts';
import { noTimers, type TimerRequest } from '../../database/schema/timers.ts';
import { oneLine } from '../../protocol/formats/json.ts';
import { objectJson } from './objectJson.ts';

export interface NewJob extends BodyOf<typeof addJob> {
  /** For a child, the name of its parent's record. */
  readonly parent?: string;
  readonly detached?: true | undefined;
}
type Append = Step<AppendRequest>;

/** `id` is the job's own id, if it has one. Throws an `HttpError` if a name or the whole job is too long. */
export function appendsForJob(queue: string, id: string, job: NewJob): readonly Append[] {
  if (job.id) checkName('id', streamOf(queue, job.id, 'progress'));
  if (job.sequence) checkName('sequence', streamOf(queue, job.sequence, 'sequences'));
  const appends = appendsOf(queue, id, job);
  const bytes = appends.reduce((sum, { head, messages }) => sum + head.name.length + (messages[0]?.length ?? 0), 0);
  if (bytes <= maxBodyBytes) return appends;
  const detail = `a job must be smaller than ${maxBodyBytes} bytes, or half of that with a sequence`;
  throw new HttpError('BODY_TOO_LARGE', detail);
}

/** What the name of a job's progress has in addition to that of its record. */
const progressBytes = 'progress/'.length;

/**
 * The message with which a batch adds a job to this record. It is undefined if `appendsForJob` would refuse the job, or would need more
 * than a message for it.
 */
export function plainMessageOf(record: string, job: NewJob): Buffer | undefined {
  const { value, headers, sequence, unique, at, after_ms } = job;
  if ((sequence ?? unique ?? at ?? after_ms) !== undefined) return undefined;
  if (Buffer.byteLength(record) + progressBytes > maxTextBytes || nameError(record)) return undefined;
  const message = Buffer.from(oneLine(`{"value":${value}${headers === undefined ? '' : `,"headers":${headers}`}}`));
  return record.length + message.length <= maxBodyBytes ? message : undefined;
}

/** `stream` is the longest name that the field becomes a part of. */
function checkName(field: string, stream: string): void {
  const excess = Buffer.byteLength(stream) - maxTextBytes;
  if (excess > 0) throw new HttpError('JOB_INVALID', `"${field}" is too long by ${excess} bytes`);
}

/** The record of a job with a delay or a sequence is finished from the start, and a copy of its message is delivered (R86). */
function appendsOf(queue: string, id: string, job: NewJob): readonly Append[] {
  const { sequence, unique, replace, priority } = job;
  const stream = streamOf(queue, id);
  const text = messageOf(id, job);
  const message = Buffer.from(text);
  const delayMs = job.at ?? job.after_ms;
  const isDelayed = delayMs !== undefined;
  const fitsInTimer = message.length <= timerLimits.valueBytes;
  const value = fitsInTimer ? text : JSON.stringify({ wake: true, id: sequence && id, priority });
  const timer = (name: string): readonly TimerRequest[] =>
    isDelayed ? [{ name, value, ms: delayMs, isDelay: job.at === undefined }] : noTimers;
  const record: AppendRequest = {
    ...headFor(stream, job),
    expected: noMessage,
    ...((isDelayed || sequence) && { finish: { keepSeconds: null, keepStreams: null } }),
    ...(unique && { unique: { key: unique, replaces: replace } }),
  };
  if (sequence) {
    const line = { ...headFor(streamOf(queue, sequence, 'sequences'), job), timers: timer(lastPartOf(stream)) };
    return [
      { head: record, messages: [message] },
      { head: line, messages: isDelayed ? [] : [message] },
    ];
  }
  return [{ head: { ...record, timers: timer(ownTimer) }, messages: [message] }];
}

function messageOf(id: string, { value, sequence, at, after_ms, unique, headers, parent, detached }: NewJob): string {
  const values = { id: sequence && id, sequence, at: at === undefined ? undefined : timeText(at), after_ms, unique };
  const options = objectJson(values, {
    headers,
    parent: JSON.stringify(parent),
    detached: JSON.stringify(detached),
  }).slice(1, -1);
  // With the value first, the leader recognises a job without parsing it.
  return oneLine(`{"value":${value}${options && ','}${options}}`);
}

const headFor = (name: string, { tenant, priority }: NewJob): AppendRequest => ({
  kind: 'append',
  name,
  contentType: 'application/json',
  ifMissing: { keep: true },
  expected: null,
  close: false,
  producer: null,
  seq: null,
  timers: noTimers,
  ttlSeconds: null,
  ...((tenant || priority) && { routing: { ...(tenant && { tenant }), ...(priority && { priority }) } }),
});
