/** The operations on consumer groups. Their examples read the two accounts that the examples in streams.ts have written. */

import { groupLimits } from '../../../actors/protocol/groups/rows.ts';
import { offsetText } from '../../../actors/protocol/streams/envelopes.ts';
import type { ErrorCode } from '../../answer/errors.ts';
import type { AnswerHeader } from '../../api/answerHeaders.ts';
import { receiptText } from '../../groups/receipts.ts';
import { groupName } from './groupSchemas.ts';
import { inPath, keyParameters, lamportTime, query, timeout } from './parameters.ts';
import { type SchemaName, schema } from './schemas.ts';
import { appendErrors, exampleTime, readErrors, readParameters, writeErrors, writeParameters } from './streams.ts';
import {
  type Answer,
  type Example,
  jsonAnswer,
  jsonBody,
  jsonContent,
  linesAnswer,
  ndjson,
  type Operation,
} from './vocabulary.ts';

export const groupParameter = inPath('name', groupName, 'The name of the group.');
const path = '/v1/groups/:name';
export const writing = { group: 'groups', writes: true, right: 'write' } as const;
const reading = { method: 'GET', group: 'groups', right: 'read' } as const;

export const answerOf = (status: number, description: string, name: SchemaName, ...headers: AnswerHeader[]): Answer =>
  jsonAnswer(status, description, schema(name), 'Lamport-Time', ...headers);

const callErrors: readonly ErrorCode[] = writeErrors.filter((code) => code !== 'STREAM_NOT_FOUND');
export const bodyErrors: readonly ErrorCode[] = [...callErrors, 'MALFORMED_JSON', 'NOT_UTF8', 'BATCH_TOO_LARGE'];
export const resultErrors: readonly ErrorCode[] = [
  ...appendErrors,
  'STREAM_LIMIT',
  'TIMER_LIMIT',
  'TIMER_NOT_PENDING',
  'GROUP_NOT_FOUND',
  'LEASE_LOST',
];

const audit = '/v1/groups/audit';
const settings = {
  group: 'audit',
  streams: 'bank/*',
  lease_ms: 30_000,
  backoff_ms: 1_000,
  tries: 10,
  max_backoff_ms: 600_000,
  paused: false,
};
const summary = { ...settings, lag: 1, leased: 0, backing_off: 1, dead: 0, replaying: 0, paused_streams: 0 };
export const example = (path: string, body: object, status: number, answer: unknown): Example => ({
  path,
  body: jsonBody(JSON.stringify(body)),
  status,
  answer,
});

function leaseOn(stream: string, offset: number, value: number, lease: number) {
  const receiptAt = (at: number, count: number): string =>
    receiptText({ stream: offset - 1, lease, offset: at, count });
  const message = { stream, offset: offsetText(offset), time: exampleTime, value, receipt: receiptAt(offset, 1) };
  return { lease, receipt: receiptAt(0, 0), failures: 0, lease_ms: 30_000, messages: [message] as const };
}
const [first, second] = [leaseOn('bank/a', 431, -10, 450), leaseOn('bank/b', 433, 10, 455)];

const put: Operation = {
  ...writing,
  id: 'putGroup',
  method: 'PUT',
  path,
  summary: { en: 'Create or change a group', es: 'Crear o cambiar un grupo' },
  description:
    'The streams need not exist yet, and cannot be changed later. This call and all others that change a group need the ' +
    'right to read its streams, and to write `dead/GROUP`.',
  parameters: [groupParameter, ...writeParameters],
  body: jsonContent(schema('NewGroup')),
  answers: [
    answerOf(200, 'The group already exists, and now has these settings.', 'GroupSettings', 'Log-Format'),
    answerOf(201, 'The group was created.', 'GroupSettings', 'Log-Format'),
  ],
  errors: [...bodyErrors, 'GROUP_DIFFERS', 'GROUP_LIMIT'],
  examples: [example(audit, { streams: 'bank/*' }, 201, settings)],
};

const claimId = { type: 'string', pattern: '^[\\w-]{1,64}$' } as const;

const claim: Operation = {
  ...writing,
  id: 'claimMessages',
  method: 'POST',
  path: `${path}/claim`,
  summary: { en: 'Claim messages', es: 'Reclamar mensajes' },
  description:
    'Leases the next messages of one stream. The best priority that is within the limits goes first, and within it, tenants take turns. ' +
    "Of a tenant's streams, one whose back-off has ended goes first, or else the one that has waited longest. No other worker gets that stream until the lease ends. " +
    'A claim may write to `dead/GROUP`, and returns the error if that is refused.',
  parameters: [
    groupParameter,
    {
      ...timeout,
      schema: { ...timeout.schema, minimum: 0 },
      description:
        'How long to wait for a message, in milliseconds. Without a majority, the answer can take 20 s longer.',
    },
    query(
      'leases',
      { type: 'integer', minimum: 1, maximum: groupLimits.claimLeases },
      'The most leases to return, each on another stream. The answer lists those after the first in `more`.',
    ),
    query(
      'shared',
      { type: 'boolean' },
      'Says that the worker may hold these leases beside others, or may not begin them at once. A shared lease that runs out costs no try. Before log format 7, this has no effect, and older nodes refuse it: see `Log-Format`.',
    ),
    query(
      'supervised',
      { type: 'boolean' },
      'Like `shared`, but the worker also heeds `crashes` and `limited` in its leases, so that a message runs alone only after four crashes. Before log format 8, this is the same as `shared`, and older nodes refuse it.',
    ),
    query('id', claimId, 'A unique id of your choice, for `end-wait`. Nodes up to 0.10.0 refuse it.'),
    lamportTime,
  ],
  body: jsonContent(schema('Claim')),
  bodyOptional: true,
  answers: [
    answerOf(200, 'The lease is committed.', 'Lease', 'Log-Format'),
    { status: 204, description: 'No stream became ready in time.', headers: ['Log-Format'] },
  ],
  errors: [...appendErrors, 'STREAM_LIMIT', 'GROUP_NOT_FOUND', 'ARCHIVE_UNAVAILABLE', 'TOO_MANY_TAILS'],
  examples: [
    example(`${audit}/claim`, { worker: 'w1' }, 200, first),
    example(`${audit}/claim`, { worker: 'w2', max: 10 }, 200, second),
  ],
};

const endWait: Operation = {
  ...writing,
  id: 'endClaimWait',
  method: 'POST',
  path: `${path}/end-wait`,
  summary: { en: "End a claim's wait", es: 'Terminar la espera de una reclamación' },
  description:
    'Makes a waiting claim answer now, at whichever node it waits. Unlike closing its connection, this cannot lose leases that are just ' +
    'being granted. It has no effect on a claim that has not arrived yet, so repeat it until the claim has answered. It needs log format 8.',
  parameters: [groupParameter, query('id', claimId, 'The `id` of the claim. It is required.'), ...writeParameters],
  answers: [
    { status: 204, description: 'If the claim was waiting, it is about to answer.', headers: ['Lamport-Time'] },
  ],
  errors: [...bodyErrors, 'GROUP_NOT_FOUND'],
  examples: [{ path: `${audit}/end-wait?id=w1-17`, status: 204 }],
};

const withReceipt = {
  ...writing,
  method: 'POST',
  parameters: [groupParameter, ...writeParameters, ...keyParameters],
} as const;

const renew: Operation = {
  ...withReceipt,
  id: 'renewLease',
  path: `${path}/renew`,
  summary: { en: 'Renew a lease', es: 'Renovar una concesión' },
  description: 'Starts `lease_ms` again. A lease that runs out counts as a failure, unless it is shared.',
  body: jsonContent(schema('Renewal')),
  answers: [answerOf(200, 'The lease was renewed.', 'Renewed')],
  errors: [...bodyErrors, 'GROUP_NOT_FOUND', 'LEASE_LOST'],
  examples: [example(`${audit}/renew`, { receipt: first.receipt }, 200, { offsets: [], lease_ms: 30_000 })],
};

const acknowledgement = { receipt: first.messages[0].receipt, appends: [{ stream: 'checked/a', values: ['ok'] }] };

const ack: Operation = {
  ...withReceipt,
  id: 'acknowledgeMessages',
  path: `${path}/ack`,
  summary: { en: 'Acknowledge messages', es: 'Confirmar mensajes' },
  description:
    "Moves the group past the receipt's message, and ends the lease. A repeat writes nothing: it gets the first answer if it " +
    'has the same `Idempotency-Key`, and `LEASE_LOST` otherwise.',
  body: jsonContent(schema('Acknowledgement')),
  answers: [answerOf(200, 'The acknowledgement and its results are committed.', 'ResultOffsets')],
  errors: resultErrors,
  examples: [
    example(`${audit}/ack`, acknowledgement, 200, { offsets: [offsetText(467)] }),
    {
      ...example(`${audit}/ack`, acknowledgement, 409, undefined),
      code: 'LEASE_LOST',
      detail: 'the group "audit" no longer has the lease that this receipt belongs to',
    },
  ],
};

const error = 'no such account';

const fail: Operation = {
  ...withReceipt,
  id: 'failMessage',
  path: `${path}/fail`,
  summary: { en: 'Report a failure', es: 'Informar de un fallo' },
  description:
    "Acknowledges the messages before the receipt's, and ends the lease. The failed message is delivered again after a " +
    'back-off. After `tries` failures, it goes to the stream `dead/GROUP` instead.',
  body: jsonContent(schema('Failure')),
  answers: [answerOf(200, 'The failure and the results are committed.', 'ResultOffsets')],
  errors: resultErrors,
  examples: [example(`${audit}/fail`, { receipt: second.messages[0].receipt, error }, 200, { offsets: [] })],
};

const failed = { stream: 'bank/b', lag: 1, worker: null, failures: 1, error, retry_at: exampleTime };
const get: Operation = {
  ...reading,
  id: 'getGroup',
  path,
  summary: { en: 'Get a group and its lag', es: 'Obtener un grupo y su retraso' },
  description: "It needs the right to read the group's streams.",
  parameters: [groupParameter, query('waiting', { type: 'boolean' }, 'Add the list `waiting`.'), ...readParameters],
  answers: [answerOf(200, 'The group.', 'Group')],
  errors: [...readErrors, 'UNKNOWN_PARAMETER', 'GROUP_NOT_FOUND'],
  examples: [
    {
      path: audit,
      status: 200,
      answer: { ...summary, lagging_streams: 1, behind: [failed], leases: [], backoffs: [failed], pauses: [] },
    },
  ],
};

const list: Operation = {
  ...reading,
  id: 'listGroups',
  path: '/v1/groups',
  summary: { en: 'List groups', es: 'Listar los grupos' },
  description: 'Returns the groups whose streams you may read, sorted by name.',
  parameters: [
    query('stream', { type: 'string' }, 'Return only the groups that read this stream, with their `position` in it.'),
    query('history', { type: 'boolean' }, 'Add the `history` of each group.'),
    ...readParameters,
  ],
  answers: [linesAnswer('One line per group.', schema('GroupSummary'))],
  errors: [...readErrors, 'UNKNOWN_PARAMETER'],
  examples: [{ path: '/v1/groups', status: 200, type: ndjson, answer: `${JSON.stringify(summary)}\n` }],
};

export const groupDeletion: Operation = {
  ...writing,
  id: 'deleteGroup',
  method: 'DELETE',
  path,
  summary: { en: 'Delete a group', es: 'Borrar un grupo' },
  description: 'Removes its positions and leases. Its streams and dead letters stay.',
  parameters: [groupParameter, ...writeParameters],
  answers: [{ status: 204, description: 'The group was deleted.', headers: ['Lamport-Time'] }],
  errors: [...callErrors, 'GROUP_NOT_FOUND'],
  examples: [{ path: audit, status: 204 }],
};

export const groupOperations: readonly Operation[] = [put, claim, endWait, renew, ack, fail, get, list];
