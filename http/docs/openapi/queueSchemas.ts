/** The schemas of job queues. */
import { groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { queueNamePattern } from '../../../actors/protocol/jobs/names.ts';
import { maxTextBytes } from '../../../actors/protocol/streams/limits.ts';
import { defaultPriority } from '../../../actors/protocol/streams/rows.ts';
import { resolved } from '../../api/jsonSchema.ts';
import { groupQueue } from '../../api/queues.ts';
import { between, cutText, flag, limits, tunable } from './groupSchemas.ts';
import { granted } from './leaseSchemas.ts';
import { listOf, object, type Properties, ref, type Schema, whole } from './legacySchema.ts';
import { priority, tenant, time } from './streamSchemas.ts';

const text = (description: string): Schema => ({ type: 'string', description });
const key = (description: string): Schema => ({ ...text(description), minLength: 1, maxLength: maxTextBytes });

export const queueName: Schema = { ...text('The name of the queue.'), pattern: queueNamePattern.source };
const jobId = key('The id of the job.');
const jobTenant = tenant('Whose job this is. Tenants take turns.');

const value: Schema = { description: 'Any JSON value, which the worker gets.' };
const result: Schema = { description: 'The result of a job that is done, which is any JSON value.' };
const headers: Schema = {
  type: 'object',
  additionalProperties: { type: 'string' },
  description: 'Strings that the worker gets along with the value, such as a trace id.',
};
const failures = whole('How many tries have failed.');
const addedAt = time('When the job was added.');
const due = time('For a run of a schedule, the time for which it was planned.');
const receipt = text('The receipt of the claim.');

export const queueSchemas = {
  GroupQueue: resolved(groupQueue.schema),
  NewQueue: object(
    'A queue. An existing one keeps the settings that are left out.',
    {},
    { keep_finished: ref('KeepFinished'), ...tunable, ...limits },
  ),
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
      priority: priority(`Priority 1 goes first. The default is ${defaultPriority}.`),
      added_at: addedAt,
      due,
      attempts: { ...listOf(ref('Attempt')), description: 'Its last tries.' },
    },
  ),
} as const satisfies Properties;
