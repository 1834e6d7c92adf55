/** The operations on job queues. In their examples, one job succeeds, and another dies, is retried and is cancelled. */
import type { ErrorCode } from '../../answer/errors.ts';
import { queue } from '../../api/queues.ts';
import { receiptText } from '../../groups/receipts.ts';
import { answerOf, bodyErrors, example, resultErrors } from './groups.ts';
import { committed, controlErrors } from './jobControl.ts';
import { inPath, keyParameters, lamportTime, timeout } from './parameters.ts';
import { queueName } from './queueSchemas.ts';
import { schema } from './schemas.ts';
import { exampleTime, readErrors, writeParameters } from './streams.ts';
import { jsonAnswer, jsonContent, type Operation, type Parameter } from './vocabulary.ts';

type Words = Pick<Operation, 'id' | 'summary' | 'description'>;

const name = inPath('name', queueName, 'The name of the queue.');
const path = '/v1/queues/:name';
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

const ofQueues: readonly ErrorCode[] = ['UNKNOWN_PARAMETER', 'QUEUE_NOT_FOUND', 'QUEUE_NOT_READY'];
const ofJobs: readonly ErrorCode[] = [...readErrors, ...ofQueues, 'OFFSET_GONE', 'ARCHIVE_UNAVAILABLE'];
const ofDeclaring: readonly ErrorCode[] = [...bodyErrors, 'GROUP_DIFFERS', 'GROUP_LIMIT'];
const ofLeases: readonly ErrorCode[] = [...resultErrors, ...ofQueues];

const mails = '/v1/queues/mails';
const settings = { queue: 'mails', paused: false, ready: true, keep_finished: { seconds: 86_400, count: 100_000 } };
const ann = { id: 'ann', value: { to: 'ann@example.com' } };
const bob = { id: 'bob', value: { to: 'bob@example.com' } };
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
  answers: [jsonAnswer(200, 'The queue exists, and has these settings.', queue.schema, 'Lamport-Time', 'Log-Format')],
  errors: ofDeclaring,
  examples: [example(mails, { tries: 3 }, 200, settings)],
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
  claim,
  renew,
  complete,
  fail,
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
