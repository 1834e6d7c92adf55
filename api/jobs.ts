/** The calls that add jobs, read them, wait for them, and retry or cancel them. */

import { timeText } from '../database/schema/envelopes.ts';
import { deadLettersOf } from '../database/schema/groupRows.ts';
import { choicesFor, prefixOf, type ShownState, streamOf } from '../database/schema/jobNames.ts';
import { type ActionRequest, maxJobsInStep } from '../database/schema/jobRequests.ts';
import { maxTextBytes, timerLimits } from '../database/schema/limits.ts';
import { type Call, call, type Need } from './call.ts';
import { readQuery, waitTimeout } from './common.ts';
import { jsonAnswer, jsonBody } from './content.ts';
import { example, exampleTime } from './examples.ts';
import {
  job,
  jobCost,
  jobHeaders,
  jobId,
  jobKey,
  jobPriority,
  jobSequence,
  jobState,
  jobTenant,
  jobValue,
  outcome,
  uniqueKey,
} from './jobStatus.ts';
import { aTime, parseTime } from './parsing/times.ts';
import {
  changingQueue,
  countByState,
  jobErrors,
  mails,
  needsToRead,
  needsToWork,
  queueErrors,
  readingQueue,
} from './queues.ts';
import * as field from './schema/fields.ts';
import { atLeastOne, atMostOne, needs } from './schema/rules.ts';
import * as shape from './schema/shapes.ts';

export const maxAwaitedJobs = 1_000;
export const maxPageSize = 1_000;

/** No job has such a long id or tenant. But whatever fits into a URL may be asked for, and is then not found. */
const maxSoughtBytes = 8 * 1024;
const sought = (description: string): field.Field<string, string> =>
  field.text(description, { maxBytes: maxSoughtBytes });

/** The name under which to look up an id. A long id is cut, because escaping is slow. It is then still too long to exist. */
export const recordToFind = (queue: string, id: string): string => streamOf(queue, id.slice(0, maxTextBytes));

export const soughtId = sought('The id of the job.');
const soughtIds = (maxItems: number) => field.list('The ids of the jobs.', soughtId, { maxItems });

const errorFilters = {
  error: field.optional(
    sought('Only the retrying and dead jobs whose `error` contains this text. It is case-sensitive.'),
  ),
  error_kind: field.optional(
    sought('Only the retrying and dead jobs whose `error` is of this kind, as `by_error` returns it.'),
  ),
};

const nextCursor = shape.nullable(
  shape.text('Repeat the call with this `cursor` and the same filters, until it is null.'),
);
export const errorCount = shape.object('The jobs with one kind of error.', {
  kind: shape.text(
    'The error of their last failure, with `*` for each word that has a digit or an @, except an HTTP status.',
  ),
  error: shape.text('The error of one of them.'),
  count: shape.integer('The number of jobs.'),
  id: shape.text('The id of that job.'),
});
const jobCount = shape.named(
  'JobCount',
  shape.object('The result of one step.', {
    count: shape.integer('The number of jobs that this step has changed or counted.'),
    counts: shape.optional(shape.object('With `by_state`, the counted jobs in each state.', countByState)),
    errors: shape.optional(shape.list('With `by_error`, the kinds of errors of the counted jobs.', errorCount)),
    cursor: nextCursor,
  }),
);

export const ann = { id: 'ann', value: { to: 'ann@example.com' } };
export const bob = { id: 'bob', value: { to: 'bob@example.com' } };
const waiting = { state: 'waiting', waits_for: 'worker', attempts: [], added_at: exampleTime };

// --------------------------------------------------------------------------------------------------------- adding

/** The job's message holds the time in UTC, where it must still be before the year 10000. */
export const timeOfJob = (description: string): field.Field<number, string> =>
  field.parsedText(description, { maxBytes: 40, accepted: `${aTime}, and before the year 10000 in UTC` }, (text) => {
    const ms = parseTime(text);
    return ms === undefined ? undefined : parseTime(timeText(ms));
  });
export const startTime = timeOfJob(
  'The job does not start before this time, in RFC 3339, or a shorter form such as `2030-01-31 09:00+0530`.',
);

export const jobFields = {
  value: jobValue,
  id: field.nullish(jobKey('While a job with this id exists, nothing is added. The default is a new id.')),
  headers: field.nullish(field.verbatim(jobHeaders)),
  tenant: field.nullish(jobTenant),
  priority: field.nullish(jobPriority),
  cost: field.nullish(jobCost),
  sequence: field.nullish(jobSequence),
  unique: field.nullish(uniqueKey),
  replace: field.nullish(field.flag('With `unique`, cancels the job that has the key, and adds this one.'), false),
  max_wait_ms: field.nullish(
    field.integer(
      'With `replace`, the job is due at the latest this long after the first of the jobs that have replaced each other was added. It needs log format 11.',
      0,
      timerLimits.delayMs,
    ),
  ),
  at: field.nullish(startTime),
  after_ms: field.nullish(
    field.integer('The job does not start before this delay has passed.', 0, timerLimits.delayMs),
  ),
};

const newJob = field.object(
  'A job to add. Its `id` and its `sequence` become parts of stream names, which have at most 255 bytes in all.',
  jobFields,
  atMostOne('id', 'unique'),
  needs('replace', 'unique'),
  needs('max_wait_ms', 'replace'),
  atMostOne('at', 'after_ms'),
);

const addedJob = shape.object('The job that was added, or the existing one.', {
  id: jobId,
  is_new: shape.flag('False if nothing was added, because another job has the `id` or the `unique` key.'),
});

/** The handler checks the rights to the job's streams, because it may have to make up the id first. */
export const addJob = call({
  ...changingQueue,
  id: 'addJob',
  path: '/v1/queues/:name/jobs',
  summary: { en: 'Add a job', es: 'Añadir un trabajo' },
  description:
    'Adds a job, and declares the queue if necessary. It is safe to repeat with an `id` or an `Idempotency-Key`.',
  body: jsonBody(field.withCode('JOB_INVALID', shape.named('NewJob', newJob))),
  isKeyed: true,
  answers: [jsonAnswer(200, 'The job is committed.', shape.named('AddedJob', addedJob), 'Lamport-Time')],
  errors: [
    'GROUP_DIFFERS',
    'GROUP_LIMIT',
    'QUEUE_DELETING',
    'JOB_INVALID',
    'FORMAT_TOO_OLD',
    'QUEUE_NOT_READY',
    'STREAM_CONFLICT',
    'STREAM_CLOSED',
    'STREAM_FULL',
    'STREAM_LIMIT',
    'TIMER_LIMIT',
  ],
  examples: [ann, bob].map((each) => example(`${mails}/jobs`, each, 200, { id: each.id, is_new: true })),
});

// ------------------------------------------------------------------------------------------------------ following

/** The right to read the records of these jobs is enough to follow them. */
export const needsToFollow = (name: string, ids: readonly string[]): readonly Need[] => [
  { toAll: `read:${prefixOf(name)}`, orToEach: () => ids.map((id) => `read=${recordToFind(name, id)}` as const) },
];

export const getJob = call({
  ...readingQueue,
  id: 'getJob',
  path: '/v1/queues/:name/job',
  summary: { en: 'Get the status of a job', es: 'Obtener el estado de un trabajo' },
  description: 'Returns the state of a job, the reason for that state, and its last tries.',
  query: {
    id: soughtId,
    value: field.optional(field.flag('With `true`, also return the value of the job.'), false),
    wait: field.optional(field.flag('With `true`, first wait up to `timeout` for the job to finish.'), false),
    ...readQuery,
    timeout: shape.about('How long the request may wait, in milliseconds. It can be 0 only with `wait`.', waitTimeout),
  },
  needsForInput: ({ params, query }) => needsToFollow(params.name, [query.id]),
  waits: { wait: ['true'] },
  answers: [jsonAnswer(200, 'The job.', job, 'Lamport-Time')],
  errors: [...jobErrors, 'JOB_NOT_FOUND', 'TOO_MANY_TAILS'],
  examples: [{ path: `${mails}/job?id=ann`, status: 200, answer: { id: ann.id, ...waiting } }],
});

const outcomes = shape.object('The jobs that have finished.', {
  outcomes: shape.list('About 1 MiB at most. The list is empty if the time has run out.', outcome),
});

export const awaitJobs = call({
  ...readingQueue,
  id: 'awaitJobs',
  method: 'POST',
  path: '/v1/queues/:name/outcomes',
  summary: { en: 'Wait for jobs', es: 'Esperar a los trabajos' },
  description:
    'Answers once some of the jobs have finished. Repeat it for the others. The more jobs are left, the longer it gathers ' +
    'outcomes, up to two seconds. This call is a read, and needs no right to write.',
  query: { ...readQuery, timeout: waitTimeout },
  body: jsonBody(shape.named('JobIds', field.object('The jobs to wait for.', { ids: soughtIds(maxAwaitedJobs) }))),
  needsForInput: ({ params, body }) => needsToFollow(params.name, body.ids),
  waits: true,
  answers: [jsonAnswer(200, 'The outcomes so far.', shape.named('JobOutcomes', outcomes), 'Lamport-Time')],
  errors: [...jobErrors, 'TOO_MANY_TAILS'],
  examples: [
    example(`${mails}/outcomes`, { ids: [ann.id, bob.id] }, 200, {
      outcomes: [
        { id: ann.id, state: 'done', result: 'sent' },
        { id: bob.id, state: 'dead', failures: 1, error: 'no such mailbox' },
      ],
    }),
  ],
});

// -------------------------------------------------------------------------------------------------------- listing

export const includesDead = ({ state }: { readonly state: ShownState | undefined }): boolean =>
  state === undefined || state === 'dead';

const listing = { ...readingQueue, needs: needsToRead, errors: jobErrors };

const page = shape.object('A page of jobs. It can be empty although more follow.', {
  jobs: shape.list('The jobs, with their values.', job),
  cursor: nextCursor,
});

export const listJobs = call({
  ...listing,
  id: 'listJobs',
  path: '/v1/queues/:name/jobs',
  summary: { en: 'List jobs', es: 'Listar los trabajos' },
  description:
    'Returns a page of jobs, sorted by id. Dead jobs come last, in the order of their deaths, and need `read=dead/NAME`. ' +
    'A job that changes its state between two pages can be missed, or be listed in both states.',
  query: {
    state: field.optional(shape.about('Return only the jobs in this state.', jobState)),
    tenant: field.optional(shape.about('Return only the jobs of this tenant.', jobTenant)),
    ...errorFilters,
    id: field.optional(
      field.text('With the state `dead`, return only the job with this id.', {
        maxBytes: maxSoughtBytes,
        mayBeEmpty: true,
      }),
    ),
    id_prefix: field.optional(sought('With the state `dead`, return only the jobs whose ids begin like this.')),
    limit: field.optional(
      field.integer('The most jobs to return. A page also ends at about 1 MiB.', 1, maxPageSize),
      100,
    ),
    cursor: field.optional(sought('The cursor of the previous page.')),
    ...readQuery,
  },
  needsForInput: ({ params, query }) => (includesDead(query) ? [`read=${deadLettersOf(params.name)}`] : []),
  answers: [jsonAnswer(200, 'A page.', shape.named('JobPage', page), 'Lamport-Time')],
  examples: [
    {
      path: `${mails}/jobs?state=waiting`,
      status: 200,
      answer: { jobs: [ann, bob].map((each) => ({ ...each, ...waiting })), cursor: null },
    },
  ],
});

export const countJobs = call({
  ...listing,
  id: 'countJobs',
  path: '/v1/queues/:name/count',
  summary: { en: 'Count the jobs that match a filter', es: 'Contar los trabajos que cumplen un filtro' },
  description:
    'Counts the jobs that a listing would return, in steps. Add up the counts until the cursor is null. ' +
    'For the states alone, `GET /v1/queues/NAME` is much cheaper. The errors of dead jobs need `read=dead/NAME`.',
  query: {
    state: field.optional(shape.about('Count only the jobs in this state.', jobState)),
    tenant: field.optional(shape.about('Count only the jobs of this tenant.', jobTenant)),
    ...errorFilters,
    by_error: field.optional(field.flag('With `true`, also return the count of each kind of error.'), false),
    by_state: field.optional(field.flag('With `true`, also return the count of each state.'), false),
    cursor: field.optional(sought('The cursor of the previous step.')),
    ...readQuery,
  },
  needsForInput: ({ params, query }) =>
    includesDead(query) && (query.by_error || query.error || query.error_kind)
      ? [`read=${deadLettersOf(params.name)}`]
      : [],
  answers: [jsonAnswer(200, 'One step.', jobCount, 'Lamport-Time')],
  examples: [{ path: `${mails}/count?state=waiting&tenant=acme`, status: 200, answer: { count: 0, cursor: null } }],
});

// ---------------------------------------------------------------------------------------- retrying and cancelling

/** A mistake must never widen the filter, so none of its parts may be null. */
export const filterFieldsFor = (action: ActionRequest['action']) => ({
  state: field.optional(field.oneOf('The state of the jobs.', choicesFor(action))),
  tenant: field.optional(sought('Whose jobs they are.')),
  ...errorFilters,
  ids: field.optional(soughtIds(maxJobsInStep)),
});

const filterFor = (action: ActionRequest['action']) =>
  field.object(
    'Which jobs the call is about. A job must match all filters that are given.',
    { ...filterFieldsFor(action), cursor: field.nullish(sought('The cursor from the previous step.')) },
    atLeastOne('state', 'tenant', 'error', 'error_kind', 'ids'),
  );

const inSteps =
  'Each call is one bounded step, so repeat it with its `cursor`, and with a new `Idempotency-Key` if you use them. Jobs that ' +
  'reach the state after the first step are left alone.';

const acting = {
  ...changingQueue,
  needs: needsToWork,
  isKeyed: true,
  answers: [jsonAnswer(200, 'The step is committed.', jobCount, 'Lamport-Time')],
  errors: [...jobErrors, 'LETTER_LIMIT', 'STREAM_LIMIT'],
} as const;

export const retryJobs = call({
  ...acting,
  id: 'retryJobs',
  path: '/v1/queues/:name/retry',
  summary: { en: 'Run many jobs now', es: 'Ejecutar muchos trabajos ahora' },
  description: `Makes dead, retrying or delayed jobs due at once. ${inSteps}`,
  body: jsonBody(shape.named('RetryFilter', filterFor('retry'))),
  examples: [example(`${mails}/retry`, { state: 'dead' }, 200, { count: 1, cursor: null })],
});

export const cancelJobs = call({
  ...acting,
  id: 'cancelJobs',
  path: '/v1/queues/:name/cancel',
  summary: { en: 'Cancel many jobs', es: 'Cancelar muchos trabajos' },
  description: `Cancels unfinished jobs. Only with the state \`dead\` does it discard dead ones. ${inSteps}`,
  body: jsonBody(shape.named('JobFilter', filterFor('cancel'))),
  examples: [example(`${mails}/cancel`, { state: 'waiting' }, 200, { count: 1, cursor: null })],
});

const finalState = shape.object('What has become of a job.', {
  state: shape.oneOf('A job that had already finished keeps its state.', ['cancelled', 'done', 'dead']),
});

export const cancelJob = call({
  ...changingQueue,
  id: 'cancelJob',
  path: '/v1/queues/:name/job/cancel',
  summary: { en: 'Cancel a job', es: 'Cancelar un trabajo' },
  description: 'Cancels a job unless it has finished. If it is running, its worker loses the lease.',
  body: jsonBody(shape.named('JobId', field.object('One job.', { id: soughtId }))),
  needsForInput({ params, body }) {
    const record = recordToFind(params.name, body.id);
    return [{ toLook: `read=${record}` }, `write=${record}`];
  },
  isKeyed: true,
  isRepeatable: true,
  answers: [
    jsonAnswer(200, 'The job has finished in this state.', shape.named('FinalState', finalState), 'Lamport-Time'),
  ],
  errors: [...queueErrors, 'JOB_NOT_FOUND'],
  examples: [example(`${mails}/job/cancel`, { id: ann.id }, 200, { state: 'done' })],
});

/** The calls that read jobs. */
export const jobCalls: readonly Call[] = [getJob, listJobs, countJobs];

/** The calls whose examples come after those of the workers. */
export const jobActionCalls: readonly Call[] = [awaitJobs, retryJobs, cancelJobs, cancelJob];
