/** The calls that add or complete many jobs at once (R95). Pure. */
import { maxJobsInBatch } from '../database/schema/jobRequests.ts';
import { type Call, call } from './call.ts';
import { jsonAnswer, jsonBody } from './content.ts';
import { errorShape } from './errorShape.ts';
import { example } from './examples.ts';
import { ann, jobFields, timeOfJob } from './jobs.ts';
import { jobResult, receipt } from './leases.ts';
import { changingQueue, mails, needsToWork } from './queues.ts';
import { receiptText } from './receipts.ts';
import * as field from './schema/fields.ts';
import { atMostOne, excludes, needs } from './schema/rules.ts';
import * as shape from './schema/shapes.ts';
import { takenBy, takenLeases } from './shortcuts.ts';

const batching = { ...changingQueue, effect: 'append', isKeyed: true, isTimed: true, errors: [] } as const;

const batchOf = <Value, Sent>(description: string, job: field.Field<Value, Sent>) =>
  field.object(description, {
    jobs: field.list('The jobs. One that is invalid is left out, and does not fail the call.', field.lenient(job), {
      minItems: 1,
      maxItems: maxJobsInBatch,
    }),
  });

const places = (description: string) =>
  shape.list(`${description} They are given as places in \`jobs\`, which count from 0.`, shape.integer(''));

const listedJob = field.object(
  'A job to add. With `unique`, its `id` is used only if the job is added.',
  {
    ...jobFields,
    added_at: field.nullish(timeOfJob('When a restored job was first added.')),
    take: field.optional(takenBy),
  },
  needs('replace', 'unique'),
  needs('max_wait_ms', 'replace'),
  atMostOne('at', 'after_ms'),
  excludes('added_at', 'sequence', 'unique', 'at', 'after_ms'),
);

const addedJobs = shape.object('The jobs that were not added. All others were.', {
  known: places('The jobs whose `id` or `unique` key another job has, which may come earlier in this call.'),
  left_out: places('The jobs that were refused.'),
  errors: shape.optional(shape.list('Why each job in `left_out` was refused, in the same order.', errorShape)),
  ids: shape.optional(
    shape.record(
      "By a job's place, the id that the node has made for it, or that of the job which has its `unique` key.",
      shape.text(''),
    ),
  ),
  taken: shape.optional(takenLeases),
  warning: shape.optional(shape.text('Why the queue cannot be declared, so that its jobs must wait.')),
});

/** The handler checks the rights to each job's streams. */
export const addJobs = call({
  ...batching,
  errors: ['QUEUE_DELETING', 'QUEUE_NOT_READY'],
  id: 'addJobs',
  path: '/v1/queues/:name/add-many',
  summary: { en: 'Add many jobs', es: 'Añadir muchos trabajos' },
  description:
    `Adds up to ${maxJobsInBatch} jobs, and declares the queue if the caller may. Each job has its own outcome, and needs the same rights ` +
    'as if it were added alone. The jobs of one sequence or unique key keep their order, so none is added after one that the leader refuses.',
  body: jsonBody(shape.named('NewJobs', batchOf('The jobs to add.', listedJob))),
  isRepeatable: true,
  answers: [jsonAnswer(200, 'The new jobs are committed.', shape.named('AddedJobs', addedJobs), 'Lamport-Time')],
  examples: [
    example(`${mails}/add-many`, { jobs: [{ id: 'cy', value: { to: 'cy@example.com' } }, ann] }, 200, {
      known: [1],
      left_out: [],
    }),
  ],
});

const completion = field.object('The success of a job.', {
  receipt: receipt("The receipt of the job's message."),
  result: jobResult,
});

const completedJobs = shape.object('The jobs that were not completed. All others are done.', {
  left_out: places('Complete each of these jobs alone, which either succeeds or says why it cannot.'),
});

const endedLease = receiptText({ stream: 520, lease: 540, offset: 521, count: 1 });

export const completeJobs = call({
  ...batching,
  id: 'completeJobs',
  path: '/v1/queues/:name/complete-many',
  summary: { en: 'Complete many jobs', es: 'Completar muchos trabajos' },
  description:
    `Stores the results of up to ${maxJobsInBatch} jobs in one write, and ends their leases. It leaves out a job whose lease is lost, ` +
    'one of a sequence or a schedule, a replayed dead letter, and all jobs of a queue with limits.',
  body: jsonBody(shape.named('JobCompletions', batchOf('The jobs to complete.', completion))),
  needs: needsToWork,
  isRepeatable: true,
  answers: [jsonAnswer(200, 'The results are committed.', shape.named('CompletedJobs', completedJobs), 'Lamport-Time')],
  examples: [
    example(`${mails}/complete-many`, { jobs: [{ receipt: endedLease, result: 'sent' }] }, 200, { left_out: [0] }),
  ],
});

export const batchCalls: readonly Call[] = [addJobs, completeJobs];
