/** A job as responses show it, and the fields that it shares with the requests. Pure. */

import { shownStates } from '../database/schema/jobNames.ts';
import { maxTextBytes } from '../database/schema/limits.ts';
import { defaultPriority } from '../database/schema/rows.ts';
import { limitCauses } from '../database/table/groups/waits.ts';
import { cost, priority, tenant } from './common.ts';
import { maxBodyBytes } from './content.ts';
import { shownOffset } from './envelopes.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';
import { hasSteps, wait } from './stepShapes.ts';

/** A text that becomes a part of a stream's name, or that the table holds. */
export const jobKey = (description: string): field.Field<string, string> =>
  field.text(description, {
    maxBytes: maxTextBytes,
    pattern: /^\P{Cs}+$/u,
    accepted: `Unicode text of 1 to ${maxTextBytes} bytes`,
  });

export const jobId = shape.text('The id of the job.');
export const jobState = field.oneOf('The state of the job.', shownStates);
export const jobValue = field.json('Any JSON value, which the worker gets.', { maxBytes: maxBodyBytes });
export const jobHeaders = field.record(
  'Strings that the worker gets along with the value, such as a trace id.',
  field.text('', { maxBytes: maxBodyBytes, mayBeEmpty: true }),
  { maxBytes: maxBodyBytes },
);
export const jobTenant = tenant('Whose job this is. Tenants take turns.');
export const jobCost = cost(
  'What each run counts against a rate. The default is 1, and any other needs log format 11.',
);
export const jobPriority = priority(`Priority 1 goes first. The default is ${defaultPriority}.`);
export const jobSequence = jobKey('Jobs with the same sequence run one at a time, in order.');
export const uniqueKey = jobKey(
  'No job is added while another one with this key has yet to start. It cannot go with `id`.',
);

export const failures = shape.integer('How many tries have failed.');
export const addedAt = shape.time('When the job was added.');
export const due = shape.time('For a run of a schedule, the time for which it was planned.');

const thrown = shape.named(
  'Thrown',
  shape.object('An error with its details. It is cut at 4 KiB.', {
    name: shape.optional(shape.text('The class of the error.')),
    message: shape.optional(shape.text('What went wrong.')),
    stack: shape.optional(shape.text('The stack trace.')),
    cause: shape.optional(shape.anyValue('What led to the error: a text, or another such object.')),
  }),
);

export const attempt = shape.named(
  'Attempt',
  shape.object('One try of a job.', {
    worker: shape.optional(shape.text('The name of the worker.')),
    started_at: shape.optional(shape.time('When the worker got the job.')),
    ended_at: shape.optional(shape.time('When the try ended.')),
    error: shape.optional(thrown),
  }),
);

const ending = {
  failures: shape.optional(failures),
  error: shape.optional(shape.text('The error of the last failure.')),
  result: shape.optional(shape.anyValue('The result of a job that is done, which is any JSON value.')),
};

export const job = shape.named(
  'Job',
  shape.object('A job and its state, as of one commit.', {
    id: jobId,
    state: jobState,
    attempts: shape.list('The last five tries, oldest first.', attempt),
    until: shape.optional(
      shape.time('When a delayed or retrying job becomes due. A parked job has it if one of its waits has a time.'),
    ),
    waits_for: shape.optional(
      shape.oneOf('What holds a waiting job back. A retrying job has it only under a pause.', [
        'sequence',
        'pause',
        'limit',
        'worker',
      ]),
    ),
    limit: shape.optional(shape.oneOf('The limit or hold that it waits for.', limitCauses)),
    worker: shape.optional(shape.text('The worker that runs the job.')),
    started_at: shape.optional(shape.time('When that worker got the job.')),
    ...ending,
    progress: shape.optional(shape.anyValue('What its handler has last reported.')),
    letter: shape.optional(shownOffset('The offset of its dead letter, unless that has been discarded.')),
    cleaned_up: shape.optional(
      shape.constant('Only the letter of this dead job is left, so it has no progress and no output.', true),
    ),
    added_at: shape.optional(addedAt),
    headers: shape.optional(jobHeaders),
    tenant: shape.optional(jobTenant),
    priority: shape.optional(jobPriority),
    cost: shape.optional(jobCost),
    sequence: shape.optional(jobSequence),
    unique: shape.optional(uniqueKey),
    schedule: shape.optional(shape.text('For a run of a schedule, the name of the schedule.')),
    due: shape.optional(due),
    has_steps: shape.optional(hasSteps),
    parked: shape.optional(shape.constant('The `state` is `parked`: one of its steps waits.', true)),
    awaits: shape.optional(
      shape.list(
        'What a parked job waits for: its first ten open waits. It is left out if the token may not read the steps, or if those have over 256 KiB.',
        wait,
      ),
    ),
    unread_events: shape.optional(
      shape.list(
        'The events that a job has ended without, oldest first. Listings leave it out, as does a token that may not read the steps.',
        shape.object('An event that the handler has not got.', {
          event: shape.text('The name of the event.'),
          data: shape.optional(shape.anyValue('What was sent with it.')),
          event_id: shape.optional(shape.text('The id that it was sent with.')),
        }),
      ),
    ),
    parent: shape.optional(
      shape.object('For a child, the job that has called it.', {
        queue: shape.text('The queue of the parent.'),
        id: shape.text('The id of the parent.'),
      }),
    ),
    value: shape.optional(jobValue),
  }),
);

export const outcome = shape.object('How a job has ended.', {
  id: jobId,
  state: shape.oneOf('A job is `unknown` if it was never added, or has been cleaned up and has no open dead letter.', [
    'done',
    'dead',
    'cancelled',
    'unknown',
  ]),
  ...ending,
});
