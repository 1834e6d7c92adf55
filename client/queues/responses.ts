/** What the nodes say about jobs, and what the library makes of it. Pure. */
import { LogError } from '../common/errors.ts';
import type { AttemptJson, JobJson } from '../wire.ts';
import type { DetailedJobStatus, JobAttempt, JobStatus, ListedJob } from './types.ts';

/** A node of 0.13.0 takes parked jobs for delayed ones, and cannot choose jobs by their error. */
export const nodeTooOld = (): LogError =>
  new LogError('FORMAT_TOO_OLD', 'the node is too old for this library', { hint: 'Update all nodes.' });

function plainStatusOf(job: JobJson): JobStatus {
  const { state, failures = 0, error = '' } = job;
  if (job.parked && state !== 'parked') throw nodeTooOld();
  if (state === 'parked') return { state, ...(job.until && { until: new Date(job.until) }), progress: job.progress };
  if (state === 'delayed') return { state, until: new Date(job.until) };
  if (state === 'waiting') return { state, waitsFor: job.waits_for };
  if (state === 'running') return { state, worker: job.worker, failures, progress: job.progress };
  if (state === 'retrying') return { state, until: new Date(job.until), failures, error };
  if (state === 'done') return { state, result: job.result };
  return state === 'dead' ? { state, failures, error } : { state };
}

const attemptOf = ({ worker, started_at: startedAt, ended_at: endedAt, error }: AttemptJson): JobAttempt => ({
  worker,
  startedAt: new Date(startedAt),
  endedAt: new Date(endedAt),
  ...(error && { error }),
});

/** `attempts` is not enumerable. Programs compare a status as a whole, and send it to browsers, which must not get stack traces. */
export const withAttempts = <Result>(status: JobStatus, attempts: JobAttempt[] = []): DetailedJobStatus<Result> =>
  Object.defineProperty(status, 'attempts', {
    value: attempts,
    writable: true,
    configurable: true,
  }) as DetailedJobStatus<Result>;

const listedStatusOf = <Result>(job: JobJson): DetailedJobStatus<Result> => {
  const unreadEvents = job.unread_events?.map(({ event_id: eventId, ...event }) => ({
    ...event,
    ...(eventId && { eventId }),
  }));
  return withAttempts({ ...plainStatusOf(job), ...(unreadEvents && { unreadEvents }) }, job.attempts.map(attemptOf));
};

/** A job that backs off during a pause is counted as retrying. But its own status names the pause, because `until` may pass. */
export const statusOf = <Result>(job: JobJson): DetailedJobStatus<Result> =>
  listedStatusOf(job.state === 'retrying' && job.waits_for ? { ...job, state: 'waiting' } : job);

export function listedJobOf<Value, Result>(job: JobJson): ListedJob<Value, Result> {
  const { id, headers = {}, tenant, priority, cost, sequence, schedule, unique } = job;
  const value = job.value as ListedJob<Value>['value'];
  const addedAt = new Date(job.added_at);
  return {
    id,
    value,
    status: listedStatusOf(job),
    addedAt,
    headers,
    tenant,
    priority,
    ...(cost && { cost }),
    sequence,
    schedule,
    unique,
  };
}

export const jobNotFound = (stream: string): LogError =>
  new LogError('JOB_NOT_FOUND', `${stream} was never added, or has finished and been cleaned up`, {
    stream,
    outcome: 'not_done',
    hint: 'To keep finished jobs longer, raise keepFinished.',
  });

export const jobCancelled = (stream: string): LogError =>
  new LogError('JOB_CANCELLED', `${stream} has been cancelled`, { stream });

export const closedBefore = (stream: string): LogError =>
  new LogError('CLOSED', `the client was closed before ${stream} had finished`, { stream });
