/** The operations on job queues. In their examples, one job succeeds, and another dies, is retried and is cancelled. */
import { activityRanges } from '../../../actors/protocol/jobs/activity.ts';
import type { ErrorCode } from '../../answer/errors.ts';
import { receiptText } from '../../groups/receipts.ts';
import { pageSizes } from '../../queues/listingQuery.ts';
import { answerOf, bodyErrors, example, resultErrors } from './groups.ts';
import { committed, controlErrors } from './jobControl.ts';
import { inPath, keyParameters, lamportTime, query, timeout } from './parameters.ts';
import { jobId, jobState, jobTenant, queueName } from './queueSchemas.ts';
import { schema } from './schemas.ts';
import { exampleTime, readErrors, readParameters, writeParameters } from './streams.ts';
import { jsonContent, linesAnswer, ndjson, type Operation, type Parameter } from './vocabulary.ts';

type Words = Pick<Operation, 'id' | 'summary' | 'description'>;

const name = inPath('name', queueName, 'The name of the queue.');
const path = '/v1/queues/:name';
const reading = { method: 'GET', group: 'queues', right: 'read' } as const;
const writing = {
  method: 'POST',
  group: 'queues',
  writes: true,
  right: 'write',
  parameters: [name, ...writeParameters, ...keyParameters],
} as const;
const wait: Parameter = {
  ...timeout,
  schema: { ...timeout.schema, minimum: 0 },
  description: 'How long to wait, in milliseconds.',
};
const waitParameters = readParameters.map((parameter) => (parameter.name === wait.name ? wait : parameter));

const ofQueues: readonly ErrorCode[] = ['UNKNOWN_PARAMETER', 'QUEUE_NOT_FOUND', 'QUEUE_NOT_READY'];
const ofJobs: readonly ErrorCode[] = [...readErrors, ...ofQueues, 'OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'];
const ofDeclaring: readonly ErrorCode[] = [...bodyErrors, 'GROUP_DIFFERS', 'GROUP_LIMIT'];
const ofLeases: readonly ErrorCode[] = [...resultErrors, ...ofQueues];

const mails = '/v1/queues/mails';
const settings = { queue: 'mails', paused: false, ready: true, keep_finished: { seconds: 86_400, count: 100_000 } };
const counted = {
  ...settings,
  counts: { delayed: 0, waiting: 2, running: 0, retrying: 0, done: 0, dead: 0, cancelled: 0 },
};
const ann = { id: 'ann', value: { to: 'ann@example.com' } };
const bob = { id: 'bob', value: { to: 'bob@example.com' } };
const waiting = { state: 'waiting', waits_for: 'worker', attempts: [], added_at: exampleTime };
const receiptOf = (stream: number): string => receiptText({ stream, lease: stream + 20, offset: stream + 1, count: 1 });
const leased = { lease_ms: 30_000, headers: {}, failures: 0, added_at: exampleTime };
const first = { receipt: receiptOf(520) };
const second = { receipt: receiptOf(525) };

const put: Operation = {
  ...writing,
  id: 'putQueue',
  method: 'PUT',
  path,
  summary: { en: 'Declare or change a queue', es: 'Declarar o cambiar una cola' },
  description:
    'Declares that the streams below `jobs/NAME/` are jobs, and creates the consumer group `NAME` for them. Without settings, it ' +
    'needs only `write:jobs/NAME/`. With settings, it needs the rights of a worker. All calls to queues need log format 8.',
  parameters: [name, ...writeParameters],
  body: jsonContent(schema('NewQueue')),
  bodyOptional: true,
  answers: [answerOf(200, 'The queue exists, and has these settings.', 'Queue', 'Log-Format')],
  errors: ofDeclaring,
  examples: [example(mails, { tries: 3 }, 200, settings)],
};

const add: Operation = {
  ...writing,
  id: 'addJob',
  path: `${path}/jobs`,
  summary: { en: 'Add a job', es: 'Añadir un trabajo' },
  description:
    'Adds a job, and declares the queue if necessary. It is safe to repeat with an `id` or an `Idempotency-Key`.',
  body: jsonContent(schema('NewJob')),
  answers: [answerOf(200, 'The job is committed.', 'AddedJob')],
  errors: [
    ...ofDeclaring,
    'JOB_INVALID',
    'QUEUE_NOT_READY',
    'STREAM_CONFLICT',
    'STREAM_CLOSED',
    'STREAM_FULL',
    'STREAM_LIMIT',
    'TIMER_LIMIT',
  ],
  examples: [ann, bob].map((job) => example(`${mails}/jobs`, job, 200, { id: job.id, is_new: true })),
};

const get: Operation = {
  ...reading,
  id: 'getQueue',
  path,
  summary: { en: 'Count the jobs of a queue', es: 'Contar los trabajos de una cola' },
  description:
    'A dead job counts until it is retried or discarded. Other finished jobs count until they are cleaned up.',
  parameters: [name, ...readParameters],
  answers: [answerOf(200, 'The queue.', 'Queue')],
  errors: [...readErrors, ...ofQueues],
  examples: [{ path: mails, status: 200, answer: counted }],
};

const list: Operation = {
  ...reading,
  id: 'listQueues',
  path: '/v1/queues',
  summary: { en: 'List queues', es: 'Listar las colas' },
  description: 'Returns the queues whose jobs you may read, sorted by name.',
  parameters: readParameters,
  answers: [linesAnswer('One line per queue.', schema('Queue'))],
  errors: [...readErrors, 'UNKNOWN_PARAMETER'],
  examples: [{ path: '/v1/queues', status: 200, type: ndjson, answer: `${JSON.stringify(counted)}\n` }],
};

const getJob: Operation = {
  ...reading,
  id: 'getJob',
  path: `${path}/job`,
  summary: { en: 'Get the status of a job', es: 'Obtener el estado de un trabajo' },
  description: 'Returns the state of a job, the reason for that state, and its last tries.',
  parameters: [
    name,
    query('id', jobId, 'The id of the job. It is required.'),
    query('value', { type: 'boolean' }, 'With `true`, also return the value of the job.'),
    query('wait', { type: 'boolean' }, 'With `true`, first wait up to `timeout` for the job to finish.'),
    ...readParameters,
  ],
  answers: [answerOf(200, 'The job.', 'Job')],
  errors: [...ofJobs, 'JOB_NOT_FOUND', 'TOO_MANY_TAILS'],
  examples: [{ path: `${mails}/job?id=ann`, status: 200, answer: { id: ann.id, ...waiting } }],
};

const listJobs: Operation = {
  ...reading,
  id: 'listJobs',
  path: `${path}/jobs`,
  summary: { en: 'List jobs', es: 'Listar los trabajos' },
  description:
    'Returns a page of jobs, sorted by id. Dead jobs come last, in the order of their deaths, and need `read=dead/NAME`. ' +
    'A job that changes its state between two pages can be missed, or be listed in both states.',
  parameters: [
    name,
    query('state', jobState, 'Return only the jobs in this state.'),
    query('tenant', jobTenant, 'Return only the jobs of this tenant.'),
    query(
      'id',
      jobId,
      'With the state `dead`, return only the job with this id. That also finds one whose record has been cleaned up.',
    ),
    query(
      'limit',
      { type: 'integer', minimum: pageSizes.min, maximum: pageSizes.max, default: pageSizes.otherwise },
      'The most jobs to return. A page also ends at about 1 MiB.',
    ),
    query('cursor', { type: 'string' }, 'The cursor of the previous page.'),
    ...readParameters,
  ],
  answers: [answerOf(200, 'A page.', 'JobPage')],
  errors: ofJobs,
  examples: [
    {
      path: `${mails}/jobs?state=waiting`,
      status: 200,
      answer: { jobs: [ann, bob].map((job) => ({ ...job, ...waiting })), cursor: null },
    },
  ],
};

const countJobs: Operation = {
  ...reading,
  id: 'countJobs',
  path: `${path}/count`,
  summary: { en: 'Count the jobs of a tenant', es: 'Contar los trabajos de un inquilino' },
  description:
    'Counts the jobs that a listing would return, in steps. Add up the counts until the cursor is null. ' +
    'Without a tenant, `GET /v1/queues/NAME` is much cheaper.',
  parameters: [
    name,
    query('state', jobState, 'Count only the jobs in this state.'),
    query('tenant', jobTenant, 'Count only the jobs of this tenant.'),
    query('cursor', { type: 'string' }, 'The cursor of the previous step.'),
    ...readParameters,
  ],
  answers: [answerOf(200, 'One step.', 'JobCount')],
  errors: ofJobs,
  examples: [{ path: `${mails}/count?state=waiting&tenant=acme`, status: 200, answer: { count: 0, cursor: null } }],
};

const idleDay = Array(activityRanges.day.steps).fill(0);
const getActivity: Operation = {
  ...reading,
  id: 'getQueueActivity',
  path: `${path}/activity`,
  summary: { en: 'Get the recent activity of a queue', es: 'Obtener la actividad reciente de una cola' },
  description:
    'Returns how many jobs have succeeded and failed over time, how long they took, and the newest failures. ' +
    'Each node keeps the figures in memory, so after a restart they cover less.',
  parameters: [
    name,
    query(
      'range',
      { type: 'string', enum: Object.keys(activityRanges), default: 'hour' },
      'The last hour, or the last day.',
    ),
    ...readParameters,
  ],
  answers: [answerOf(200, 'The activity.', 'QueueActivity')],
  errors: ofJobs,
  examples: [
    {
      path: `${mails}/activity?range=day`,
      status: 200,
      answer: {
        from: exampleTime,
        step_ms: activityRanges.day.stepMs,
        known_since: exampleTime,
        done: idleDay,
        failed: idleDay,
        dead: idleDay,
        failures: [],
      },
    },
  ],
};

const claim: Operation = {
  ...writing,
  id: 'claimJob',
  path: `${path}/claim`,
  summary: { en: 'Claim a job', es: 'Reclamar un trabajo' },
  description:
    'Leases the next job, and declares the queue if necessary. A worker needs `read:jobs/NAME/`, `write:jobs/NAME/` and `write=dead/NAME`.',
  parameters: [name, wait, lamportTime],
  body: jsonContent(schema('JobClaim')),
  bodyOptional: true,
  answers: [
    answerOf(200, 'The lease is committed.', 'ClaimedJob'),
    { status: 204, description: 'No job became ready in time.' },
  ],
  errors: [...ofDeclaring, ...ofJobs, 'GROUP_NOT_FOUND', 'TOO_MANY_TAILS', 'STREAM_FULL'],
  examples: [
    example(`${mails}/claim`, { worker: 'w1' }, 200, { ...first, ...ann, ...leased }),
    example(`${mails}/claim`, { worker: 'w2' }, 200, { ...second, ...bob, ...leased }),
  ],
};

const renew: Operation = {
  ...writing,
  id: 'renewJob',
  path: `${path}/renew`,
  summary: { en: 'Renew the lease on a job', es: 'Renovar la concesión de un trabajo' },
  description: 'Starts `lease_ms` again. A lease that runs out counts as a failed try.',
  body: jsonContent(schema('JobRenewal')),
  answers: [answerOf(200, 'The lease was renewed.', 'Renewed')],
  errors: ofLeases,
  examples: [example(`${mails}/renew`, first, 200, { offsets: [], lease_ms: 30_000 })],
};

const complete: Operation = {
  ...writing,
  id: 'completeJob',
  path: `${path}/complete`,
  summary: { en: 'Complete a job', es: 'Completar un trabajo' },
  description:
    'Stores the result, and ends the lease. If the job has been cancelled or its lease has run out, the answer is `LEASE_LOST`.',
  body: jsonContent(schema('JobCompletion')),
  answers: [answerOf(200, 'The job is done.', 'ResultOffsets')],
  errors: ofLeases,
  examples: [example(`${mails}/complete`, { ...first, result: 'sent' }, 200, { offsets: [] })],
};

const error = 'no such mailbox';

const fail: Operation = {
  ...writing,
  id: 'failJob',
  path: `${path}/fail`,
  summary: { en: 'Report a failed try', es: 'Informar de un intento fallido' },
  description: 'Ends the lease. The job runs again after a back-off, or is dead if it has used all its tries.',
  body: jsonContent(schema('JobFailure')),
  answers: [answerOf(200, 'The failure is committed.', 'ResultOffsets')],
  errors: ofLeases,
  examples: [example(`${mails}/fail`, { ...second, error, permanent: true }, 200, { offsets: [] })],
};

const outcomes: Operation = {
  ...reading,
  id: 'awaitJobs',
  method: 'POST',
  path: `${path}/outcomes`,
  summary: { en: 'Wait for jobs', es: 'Esperar a los trabajos' },
  description:
    'Answers once some of the jobs have finished. Repeat it for the others. The more jobs are left, the longer it gathers ' +
    'outcomes, up to two seconds. This call is a read, and needs no right to write.',
  parameters: [name, ...waitParameters],
  body: jsonContent(schema('JobIds')),
  answers: [answerOf(200, 'The outcomes so far.', 'JobOutcomes')],
  errors: [
    ...ofJobs,
    'MALFORMED_JSON',
    'NOT_UTF8',
    'BODY_TOO_LARGE',
    'BATCH_TOO_LARGE',
    'MEDIA_TYPE_UNSUPPORTED',
    'TOO_MANY_TAILS',
  ],
  examples: [
    example(`${mails}/outcomes`, { ids: [ann.id, bob.id] }, 200, {
      outcomes: [
        { id: ann.id, state: 'done', result: 'sent' },
        { id: bob.id, state: 'dead', failures: 1, error },
      ],
    }),
  ],
};

const inSteps =
  'Each call is one bounded step, so repeat it with its `cursor`, and with a new `Idempotency-Key` if you use them. Jobs that ' +
  'reach the state after the first step are left alone.';

const action = (call: string, state: string, words: Words): Operation => ({
  ...writing,
  ...words,
  path: `${path}/${call}`,
  body: jsonContent(schema('JobFilter')),
  answers: [answerOf(200, 'The step is committed.', 'JobCount')],
  errors: [...bodyErrors, ...ofJobs, 'LETTER_LIMIT', 'STREAM_LIMIT'],
  examples: [example(`${mails}/${call}`, { state }, 200, { count: 1, cursor: null })],
});

const cancelJob: Operation = {
  ...writing,
  id: 'cancelJob',
  path: `${path}/job/cancel`,
  summary: { en: 'Cancel a job', es: 'Cancelar un trabajo' },
  description: 'Cancels a job unless it has finished. If it is running, its worker loses the lease.',
  body: jsonContent(schema('JobId')),
  answers: [answerOf(200, 'The job has finished in this state.', 'FinalState')],
  errors: [...bodyErrors, ...ofQueues, 'JOB_NOT_FOUND'],
  examples: [example(`${mails}/job/cancel`, { id: ann.id }, 200, { state: 'done' })],
};

const control = (call: string, words: Words): Operation => ({
  ...writing,
  ...words,
  path: `${path}/${call}`,
  answers: [committed],
  errors: [...controlErrors(call), ...ofDeclaring, 'QUEUE_NOT_FOUND', 'GROUP_NOT_FOUND'],
  examples: [{ path: `${mails}/${call}`, status: 204 }],
});

export const queueOperations: readonly Operation[] = [
  put,
  add,
  get,
  list,
  getJob,
  listJobs,
  countJobs,
  getActivity,
  claim,
  renew,
  complete,
  fail,
  outcomes,
  action('retry', 'dead', {
    id: 'retryJobs',
    summary: { en: 'Run many jobs now', es: 'Ejecutar muchos trabajos ahora' },
    description: `Makes dead, retrying or delayed jobs due at once. ${inSteps}`,
  }),
  action('cancel', 'waiting', {
    id: 'cancelJobs',
    summary: { en: 'Cancel many jobs', es: 'Cancelar muchos trabajos' },
    description: `Cancels unfinished jobs. Only with the state \`dead\` does it discard dead ones. ${inSteps}`,
  }),
  cancelJob,
  control('pause', {
    id: 'pauseQueue',
    summary: { en: 'Pause a queue', es: 'Pausar una cola' },
    description:
      'Starts no further jobs, and declares the queue if necessary. Running jobs go on, and jobs can still be added.',
  }),
  control('resume', {
    id: 'resumeQueue',
    summary: { en: 'Resume a queue', es: 'Reanudar una cola' },
    description: 'Ends a pause, and the holds that workers have asked for.',
  }),
];
