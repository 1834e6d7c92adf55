/** The calls that store the steps of a job, list them, and send it events. Pure. */

import { longestBackoffMs } from '../database/schema/backoff.ts';
import { streamOf } from '../database/schema/jobNames.ts';
import { maxStreamsInWrite, maxTextBytes, timerLimits } from '../database/schema/limits.ts';
import { stepLimits } from '../database/schema/stepEntries.ts';
import { type Call, call } from './call.ts';
import { offset, readQuery } from './common.ts';
import { emptyAnswer, jsonAnswer, jsonBody } from './content.ts';
import { example, exampleTime } from './examples.ts';
import { anyText } from './groupSettings.ts';
import { jobKey } from './jobStatus.ts';
import { ann, jobFields, soughtId, startTime } from './jobs.ts';
import { appends, option } from './leases.ts';
import { changingQueue, jobErrors, mails, queueErrors, queueName, readingQueue } from './queues.ts';
import * as field from './schema/fields.ts';
import { atMostOne, excludes, needs } from './schema/rules.ts';
import * as shape from './schema/shapes.ts';
import { jobSteps } from './stepShapes.ts';
import { first, jobReceipt, renewedJob, withReceipt } from './workers.ts';

const maxAwaitedEvents = 100;

/** The name under which to look up the steps of a job. A long id is cut, as in `recordToFind`. */
export const stepsToFind = (queue: string, id: string): string => streamOf(queue, id.slice(0, maxTextBytes), 'steps');

export const label = (description: string): field.Field<string, string> =>
  field.text(description, {
    maxBytes: stepLimits.nameBytes,
    pattern: /^[^\p{Cc}\p{Cs}]+$/u,
    accepted: `Unicode text of 1 to ${stepLimits.nameBytes} bytes, without control characters`,
  });

const eventName = label('The name of an event.');

const { unique: _unique, replace: _replace, max_wait_ms: _maxWait, ...otherFields } = jobFields;
const childFields = {
  ...otherFields,
  id: field.nullish(jobKey('The id of the child. The default is a new id.')),
  detached: option('Lets the child go on if its parent is cancelled.'),
};
const child = field.object(
  'Adds a child job, and waits for its outcome. Its queue is declared if necessary. If its `id` is taken, the answer is `OFFSET_CONFLICT`.',
  {
    queue: shape.about('The queue of the child.', queueName),
    ...childFields,
    relay: option("Adds the child's output to that of this job, under the name of this step."),
  },
  atMostOne('at', 'after_ms'),
);

const children = field.object(
  'Like `job`, but for many children. A long list takes several calls with the same `name`.',
  {
    queue: shape.about('The queue of the children.', queueName),
    jobs: field.list(
      'The children that this call adds. Each sequence counts as one more.',
      field.verbatim(field.object('A child.', childFields, atMostOne('at', 'after_ms'))),
      { maxItems: maxStreamsInWrite - 1 },
    ),
    from: field.nullish(field.integer('How many children earlier calls have added.', 0, stepLimits.messages - 1), 0),
    of: field.integer('The number of all children.', 0, stepLimits.messages - 1),
    digest: field.nullish(
      field.text(
        "The first 16 hex digits of the SHA-256 of JavaScript's `JSON.stringify` of all values, by which a later run notices a changed list. If this call has all children, that is the default.",
        { maxBytes: 16, pattern: /^[0-9a-f]{16}$/u, accepted: '16 hex digits in lower case' },
      ),
    ),
    fail_fast: option('Cancels the other children as soon as one dies or is cancelled.'),
    settled: option(
      'Says that the handler gets the failures of children as a result, so that the dashboard shows the call as done.',
    ),
  },
);

const errorFields = {
  name: anyText('The class of the error. It is cut at 255 bytes.'),
  message: anyText('What went wrong. It is cut at 4 KiB.'),
};
const backoff = (description: string) => field.nullish(field.integer(description, 0, longestBackoffMs));
const failedTry = field.object(
  "A failed try of a function. It does not end the step, or reset the job's failures.",
  {
    ...errorFields,
    try: field.integer('The number of this try, from 1.', 1, Number.MAX_SAFE_INTEGER),
    backoff_ms: backoff("The step's own back-off, which doubles with each try. The default is the queue's."),
    retry_after_ms: backoff('Waits exactly this long, in place of the back-off.'),
    last: option('Says that no try follows, because the job dies of this one.'),
  },
  atMostOne('backoff_ms', 'retry_after_ms', 'last'),
);

const newStep = field.object(
  'The outcome of a function, or the beginning of a wait. With only a `name`, it is a function that has returned nothing.',
  {
    receipt: jobReceipt,
    name: label('The name of the step. Use each name once in a job.'),
    result: field.optional(field.json('What the function has returned.', { maxBytes: stepLimits.resultBytes })),
    error: field.nullish(
      field.object(
        'A final failure of a function or a child. Store it only if the handler goes on to another step.',
        errorFields,
      ),
    ),
    count: field.nullish(
      field.integer(
        'With the `error` of a call, the `count` at which you have read it. A later replay of a child is then ignored.',
        0,
        Number.MAX_SAFE_INTEGER,
      ),
    ),
    failed: field.nullish(failedTry),
    kind: field.nullish(
      field.oneOf('With `error`, says that the step is a call whose child could not be added.', ['call', 'callAll']),
    ),
    ms: field.nullish(field.integer('How long the function has run.', 0, timerLimits.delayMs)),
    after_ms: field.nullish(
      field.integer('Sleeps for this long. With `events`, it is their timeout.', 0, timerLimits.delayMs),
    ),
    at: field.nullish(shape.about('Like `after_ms`, but until this time, in RFC 3339.', startTime)),
    events: field.nullish(
      field.list('Waits for one of these events.', eventName, { minItems: 1, maxItems: maxAwaitedEvents }),
    ),
    job: field.nullish(child),
    all: field.nullish(children),
    appends,
  },
  atMostOne('result', 'error', 'failed', 'after_ms', 'at', 'job', 'all'),
  excludes('events', 'result', 'error', 'failed', 'job', 'all'),
  needs('kind', 'error'),
  needs('count', 'error'),
  excludes('ms', 'after_ms', 'at', 'events', 'job', 'all'),
  excludes('appends', 'error', 'failed', 'after_ms', 'at', 'events', 'job', 'all'),
);

export const storeStep = call({
  ...withReceipt,
  id: 'storeStep',
  path: '/v1/queues/:name/step',
  summary: { en: 'Store a step of a job', es: 'Guardar un paso de un trabajo' },
  description:
    "Stores a step, resets the job's failures, and answers like `renew`. After a wait has begun, get the steps, and park the job with " +
    '`release` unless the wait has ended. A child needs the rights to add and to read it.',
  body: jsonBody(shape.named('NewStep', newStep)),
  answers: [
    jsonAnswer(
      200,
      'The lease was renewed, and the step is committed unless the job is cancelled.',
      renewedJob,
      'Lamport-Time',
    ),
  ],
  errors: [
    ...withReceipt.errors,
    'JOB_INVALID',
    'FORMAT_TOO_OLD',
    'GROUP_DIFFERS',
    'GROUP_LIMIT',
    'ARCHIVE_UNAVAILABLE',
    'OFFSET_GONE',
  ],
  examples: [
    example(`${mails}/step`, { ...first, name: 'render', result: '<p>Hello</p>' }, 200, {
      offsets: [],
      lease_ms: 30_000,
    }),
    example(`${mails}/step`, { ...first, name: 'review', events: ['approved'] }, 200, {
      offsets: [],
      lease_ms: 30_000,
    }),
  ],
});

const jobEvent = field.object('An event for a job.', {
  id: soughtId,
  event: eventName,
  data: field.optional(field.json('Any JSON value, which the wait returns.', { maxBytes: stepLimits.resultBytes })),
  event_id: field.nullish(label('The job ignores a further event with the same `event_id`.')),
});

export const sendEvent = call({
  ...changingQueue,
  effect: 'append',
  id: 'sendEvent',
  path: '/v1/queues/:name/send',
  summary: { en: 'Send an event to a job', es: 'Enviar un evento a un trabajo' },
  description:
    'The oldest open wait for this event takes it. If there is none, it is kept for the next one. ' +
    'The right `write=jobs/NAME/steps/ID` is enough.',
  body: jsonBody(shape.named('JobEvent', jobEvent)),
  needsForInput: ({ params, body }) => [`write=${stepsToFind(params.name, body.id)}`],
  isKeyed: true,
  answers: [emptyAnswer('The event is committed.', 'Lamport-Time')],
  errors: [...queueErrors, 'JOB_NOT_FOUND', 'JOB_FINISHED', 'STREAM_FULL', 'STREAM_LIMIT'],
  examples: [example(`${mails}/send`, { id: ann.id, event: 'approved', data: { by: 'eve' } }, 204)],
});

const times = { began_at: exampleTime, ended_at: exampleTime };

export const listSteps = call({
  ...readingQueue,
  id: 'listSteps',
  path: '/v1/queues/:name/steps',
  summary: { en: 'List the steps of a job', es: 'Listar los pasos de un trabajo' },
  description: 'Returns the stored steps of a job, with their results. The right `read=jobs/NAME/steps/ID` is enough.',
  query: {
    id: soughtId,
    after: field.optional(
      offset('The `offset` of an earlier response. Leaves out the steps that have not changed since then.'),
    ),
    ...readQuery,
  },
  needsForInput: ({ params, query }) => [`read=${stepsToFind(params.name, query.id)}`],
  answers: [jsonAnswer(200, 'The steps.', jobSteps, 'Lamport-Time')],
  errors: [...jobErrors, 'JOB_NOT_FOUND'],
  examples: [
    {
      path: `${mails}/steps?id=ann`,
      status: 200,
      answer: {
        steps: [
          { name: 'render', kind: 'step', state: 'done', ...times, result: '<p>Hello</p>' },
          {
            name: 'review',
            kind: 'waitFor',
            state: 'done',
            ...times,
            events: ['approved'],
            result: { event: 'approved', data: { by: 'eve' } },
          },
        ],
        count: 3,
        offset: '0000000000000052_0000000000000000',
      },
    },
  ],
});

/** Their examples belong between those that claim a job and those that end it. */
export const stepCalls: readonly Call[] = [storeStep, sendEvent, listSteps];
