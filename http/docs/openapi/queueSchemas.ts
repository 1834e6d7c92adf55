/** The schemas of job queues. */
import { groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { maxRecentFailures } from '../../../actors/protocol/jobs/activity.ts';
import { defaultKeep, jobStates } from '../../../actors/protocol/jobs/marks.ts';
import { queueNamePattern } from '../../../actors/protocol/jobs/names.ts';
import { maxTextBytes, timerLimits } from '../../../actors/protocol/streams/limits.ts';
import { defaultPriority } from '../../../actors/protocol/streams/rows.ts';
import { maxAwaitedJobs } from '../../queues/outcomes.ts';
import { maxKeepSeconds, maxKeepStreams } from '../../request/finish.ts';
import { between, cutText, flag, limitCauses, limits, tunable } from './groupSchemas.ts';
import { granted } from './leaseSchemas.ts';
import { listOf, object, type Properties, ref, type Schema, whole } from './legacySchema.ts';
import { priority, tenant, time, timeForms } from './streamSchemas.ts';

const text = (description: string): Schema => ({ type: 'string', description });
const key = (description: string): Schema => ({ ...text(description), minLength: 1, maxLength: maxTextBytes });
const oneOf = (words: readonly string[], description: string): Schema => ({ ...text(description), enum: words });

export const queueName: Schema = { ...text('The name of the queue.'), pattern: queueNamePattern.source };
export const jobId = key('The id of the job.');
export const jobState = oneOf(jobStates, 'The state of the job.');
export const jobTenant = tenant('Whose job this is. Tenants take turns.');

const ids: Schema = { ...listOf(jobId), maxItems: maxAwaitedJobs, description: 'The ids of the jobs.' };
const value: Schema = { description: 'Any JSON value, which the worker gets.' };
const result: Schema = { description: 'The result of a job that is done, which is any JSON value.' };
const headers: Schema = {
  type: 'object',
  additionalProperties: { type: 'string' },
  description: 'Strings that the worker gets along with the value, such as a trace id.',
};
const failures = whole('How many tries have failed.');
const error = text('The error of the last failure.');
const addedAt = time('When the job was added.');
const due = time('For a run of a schedule, the time for which it was planned.');
const receipt = text('The receipt of the claim.');
const cursor: Schema = {
  type: ['string', 'null'],
  description: 'Repeat the call with this `cursor` and the same filters, until it is null.',
};
const jobOptions = {
  headers,
  tenant: jobTenant,
  priority: priority(`Priority 1 goes first. The default is ${defaultPriority}.`),
  sequence: key('Jobs with the same sequence run one at a time, in order.'),
  unique: key('No job is added while another one with this key has yet to start. It cannot go with `id`.'),
};
const queueFields = {
  ready: flag(
    'False during a restore, and while the leader reads the jobs that were added before the queue was declared.',
  ),
  keep_finished: ref('KeepFinished'),
};
const settings = { queue: queueName, paused: flag('Whether the queue is paused.'), ...queueFields };
const perStep = (what: string): Schema => ({
  ...listOf(whole('One step.')),
  description: `${what} in each step, oldest first.`,
});
const durations = (description: string): Schema =>
  object(description, {
    jobs: whole('How many jobs were measured.'),
    mean_ms: whole('The mean time.'),
    max_ms: whole('The longest time.'),
  });

export const queueSchemas = {
  KeepFinished: object(
    'When a finished job is deleted. It replaces the previous limits as a whole.',
    {},
    {
      seconds: between(0, maxKeepSeconds, `Deletes it after this time. The default is ${defaultKeep.keepSeconds}.`),
      count: between(
        0,
        maxKeepStreams,
        `Deletes it once this many jobs have finished after it. The default is ${defaultKeep.keepStreams}.`,
      ),
    },
  ),
  NewQueue: object(
    'A queue. An existing one keeps the settings that are left out.',
    {},
    { keep_finished: ref('KeepFinished'), ...tunable, ...limits },
  ),
  GroupQueue: object('The group belongs to the job queue of the same name.', queueFields, {
    restoring: { const: true, description: 'Only the listing for a backup has this.' },
  }),
  Queue: object('A job queue. `GET /v1/groups/NAME` shows its other settings.', settings, {
    counts: object(
      'The number of jobs in each state. Only reads of a queue that is ready have it.',
      Object.fromEntries(jobStates.map((state) => [state, whole(`The jobs that are ${state}.`)])),
    ),
  }),
  RestoredQueue: object(
    'A queue whose restore begins or ends.',
    {
      queue: queueName,
      restoring: flag(
        'With true, the leader leaves the streams of the queue alone. With false, it reads them, and the queue becomes ready.',
      ),
    },
    { keep_finished: ref('KeepFinished') },
  ),
  NewJob: object(
    'A job to add.',
    { value },
    {
      id: key('While a job with this id exists, nothing is added. The default is a new id.'),
      ...jobOptions,
      replace: flag('With `unique`, cancels the job that has the key, and adds this one.'),
      at: text(`The job does not start before this time, in ${timeForms}.`),
      after_ms: between(0, timerLimits.delayMs, 'The job does not start before this delay has passed.'),
    },
  ),
  AddedJob: object('The job that was added, or the existing one.', {
    id: jobId,
    is_new: flag('False if nothing was added, because another job has the `id` or the `unique` key.'),
  }),
  Thrown: object(
    'An error with its details. It is cut at 4 KiB.',
    {},
    {
      name: text('The class of the error.'),
      message: text('What went wrong.'),
      stack: text('The stack trace.'),
      cause: { description: 'What led to the error: a text, or another such object.' },
    },
  ),
  Attempt: object(
    'One try of a job.',
    {},
    {
      worker: text('The name of the worker.'),
      started_at: time('When the worker got the job.'),
      ended_at: time('When the try ended.'),
      error: ref('Thrown'),
    },
  ),
  Job: object(
    'A job and its state, as of one commit.',
    {
      id: jobId,
      state: jobState,
      attempts: { ...listOf(ref('Attempt')), description: 'The last five tries, oldest first.' },
    },
    {
      until: time('When a delayed or retrying job becomes due.'),
      waits_for: oneOf(
        ['sequence', 'pause', 'limit', 'worker'],
        'What holds a waiting job back. A retrying job has it only under a pause.',
      ),
      limit: oneOf(limitCauses, 'The limit or hold that it waits for.'),
      worker: text('The worker that runs the job.'),
      started_at: time('When that worker got the job.'),
      failures,
      error,
      result,
      progress: { description: 'What its handler has last reported.' },
      letter: { ...ref('Offset'), description: 'The offset of its dead letter, unless that has been discarded.' },
      added_at: addedAt,
      ...jobOptions,
      schedule: text('For a run of a schedule, the name of the schedule.'),
      due,
      value,
    },
  ),
  JobPage: object('A page of jobs. It can be empty although more follow.', {
    jobs: { ...listOf(ref('Job')), description: 'The jobs, with their values.' },
    cursor,
  }),
  QueueActivity: object(
    'What the jobs of a queue have done lately.',
    {
      from: time('When the first step begins.'),
      step_ms: whole('The length of a step.'),
      known_since: time('The node has no figures from before this time.'),
      done: perStep('The jobs that have succeeded'),
      failed: perStep('The tries that have failed or crashed'),
      dead: perStep('The jobs that have died'),
      failures: {
        description: `A sample of up to ${maxRecentFailures} jobs that have failed lately, newest first. Dead jobs may need \`read=dead/NAME\`.`,
        ...listOf(
          object('The last failure of a job.', {
            id: jobId,
            at: time('When the try ended.'),
            name: text('The class of the error.'),
            message: text('The start of its message, followed by that of its cause.'),
          }),
        ),
      },
    },
    {
      waiting: durations(
        'From being due to starting, for the jobs that succeeded at once, outside sequences and schedules.',
      ),
      running: durations('The length of the tries that succeeded.'),
    },
  ),
  JobId: object('One job.', { id: jobId }),
  JobIds: object('The jobs to wait for.', { ids }),
  JobOutcomes: object('The jobs that have finished.', {
    outcomes: {
      description: 'About 1 MiB at most. The list is empty if the time has run out.',
      ...listOf(
        object(
          'How a job has ended.',
          {
            id: jobId,
            state: oneOf(
              ['done', 'dead', 'cancelled', 'unknown'],
              'A job is `unknown` if it was never added, or has been cleaned up.',
            ),
          },
          { result, error, failures },
        ),
      ),
    },
  }),
  JobFilter: object(
    'Which jobs the call is about. At least one of `state`, `tenant` and `ids` is required, and a job must match all that are given.',
    {},
    { state: jobState, tenant: jobTenant, ids, cursor: text('The cursor from the previous step.') },
  ),
  JobCount: object('The result of one step.', {
    count: whole('The number of jobs that this step has changed or counted.'),
    cursor,
  }),
  FinalState: object('What has become of a job.', {
    state: oneOf(['cancelled', 'done', 'dead'], 'A job that had already finished keeps its state.'),
  }),
  JobClaim: object(
    'A request for a job.',
    {},
    { worker: cutText("A name for the worker, which the job's status shows.") },
  ),
  ClaimedJob: object(
    'A job that no other worker gets until its lease ends.',
    {
      receipt: text('Names this try in `renew`, `complete` and `fail`.'),
      lease_ms: granted,
      id: jobId,
      value,
      failures,
    },
    { headers, tenant: jobTenant, added_at: addedAt, due },
  ),
  JobRenewal: object('A request for more time.', { receipt }),
  JobCompletion: object('The success of a job.', { receipt }, { result }),
  JobFailure: object(
    'The failure of a try.',
    { receipt, error: { anyOf: [{ type: 'string' }, ref('Thrown')], description: 'What went wrong.' } },
    {
      retry_after_ms: between(0, groupLimits.maxBackoffMs, 'Waits exactly this long, in place of the back-off.'),
      permanent: flag('Makes the job dead at once.'),
    },
  ),
  LeasedJob: object(
    'In a queue that is ready, the job that this message belongs to.',
    { id: jobId },
    {
      record: key('The id under which a replay runs, if a newer job has taken its own.'),
      added_at: time('When the job was added, unless that is the time of the message.'),
      due,
    },
  ),
  DeadJob: object(
    'In the dead letter of a job, what a replay needs besides the message.',
    { id: jobId },
    {
      tenant: jobTenant,
      priority: jobOptions.priority,
      added_at: addedAt,
      due,
      attempts: { ...listOf(ref('Attempt')), description: 'Its last tries.' },
    },
  ),
} as const satisfies Properties;
