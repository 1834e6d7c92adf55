/** The call that deletes a queue, and the one that says which other jobs that would end. Pure. */
import { deadLettersOf } from '../database/schema/groupRows.ts';
import { call } from './call.ts';
import { jsonAnswer, jsonBody } from './content.ts';
import { example } from './examples.ts';
import { filterFieldsFor } from './jobs.ts';
import { changingQueue, mails, needsToRead, needsToWork, readingQueue } from './queues.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

const deletion = field.object('One step of a deletion. The first one needs no fields.', {
  cursor: field.optional(
    field.text('The cursor from the previous step.', {
      maxBytes: 50,
      pattern: /^\d{1,16}-\d{1,16}-\d{1,16}$/,
      accepted: 'the cursor from the previous step',
    }),
  ),
  dry_run: field.optional(field.flag('Changes nothing, and only says how much the queue has.'), false),
});

const deletionStep = shape.object('The result of a step.', {
  left: shape.object('What the queue still has.', {
    jobs: shape.integer('The jobs in all states, except for dead ones that have been cleaned up.'),
    dead_letters: shape.integer('The dead jobs that can be retried.'),
    schedules: shape.integer('The schedules, including those that have ended within the last day.'),
    streams: shape.integer('The streams that hold all of this.'),
    groups: shape.integer('The consumer groups.'),
  }),
  cursor: shape.nullable(
    shape.text('Repeat the call with this `cursor`, until it is null. After a dry run, it is null.'),
  ),
});

const relatives = shape.object('The unfinished jobs that would be affected besides the chosen ones, in any queue.', {
  descendants: shape.integer('Their children and further descendants, which would be cancelled with them.'),
  parents: shape.integer('The jobs that have called them, whose calls would fail.'),
});

export const countRelatives = call({
  ...readingQueue,
  id: 'countRelatives',
  method: 'POST',
  path: '/v1/queues/:name/relatives',
  summary: { en: 'Count the jobs that would end with others', es: 'Contar los trabajos que terminarían con otros' },
  description:
    'Says what `…/cancel` with this filter would do to other jobs, or without a filter, what deleting the queue would. ' +
    'This call is a read, and changes nothing.',
  body: jsonBody(shape.named('RelativesFilter', field.object('The jobs that would end.', filterFieldsFor('cancel')))),
  needs: needsToRead,
  answers: [jsonAnswer(200, 'The numbers as they are now.', shape.named('Relatives', relatives), 'Lamport-Time')],
  errors: ['OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'],
  examples: [example(`${mails}/relatives`, { state: 'dead' }, 200, { descendants: 0, parents: 0 })],
});

export const deleteQueue = call({
  ...changingQueue,
  id: 'deleteQueue',
  path: '/v1/queues/:name/delete',
  summary: { en: 'Delete a queue', es: 'Borrar una cola' },
  description:
    'Deletes a queue with its jobs, dead letters, schedules, settings and groups, and stops its workers. Each call deletes up to a ' +
    'thousand streams, so repeat it with its `cursor`. That is null once nothing is left. After an interruption, the queue runs no ' +
    'jobs, and a call without a cursor goes on. It needs the rights of a worker, and `read=dead/NAME`.',
  body: jsonBody(shape.named('QueueDeletion', deletion), { refusesEmpty: true }),
  needs: (params) => [...needsToWork(params), { toLook: `read=${deadLettersOf(params.name)}` }],
  isKeyed: true,
  isRepeatable: true,
  answers: [jsonAnswer(200, 'This step is done.', shape.named('QueueDeletionStep', deletionStep), 'Lamport-Time')],
  errors: ['QUEUE_IN_USE'],
  examples: [
    example(`${mails}/delete`, {}, 200, {
      left: { jobs: 0, dead_letters: 0, schedules: 0, streams: 0, groups: 0 },
      cursor: null,
    }),
  ],
});
