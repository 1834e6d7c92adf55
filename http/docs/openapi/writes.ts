/** The operations that append to the log. */
import { maxMessagesInWrite } from '../../../actors/protocol/formats/write.ts';
import { maxBatchBodyBytes } from '../../request/writes.ts';
import { ofBodies, ofParameters, ofWrites } from './errorAnswers.ts';
import { fields } from './legacySchema.ts';
import {
  format,
  from,
  lamportTime,
  logId,
  message,
  sent,
  session,
  since,
  timeout,
  writeParameters,
} from './parameters.ts';
import { schema } from './schemas.ts';
import { form, json, jsonAnswer, jsonBody, ndjson, type Operation, refused, text } from './vocabulary.ts';

const unconditional = 'Appends are not conditional: `If-Match` is refused with 400 `HEADER_INVALID`.';

const physical_timestamp = 1795418878.819;
const batch = {
  count: 2,
  first_id: 4,
  messages: [
    { id: 4, lamport_timestamp: 69 },
    { id: 5, lamport_timestamp: 70 },
  ],
  node_id: 8001,
  seen: 3,
  physical_timestamp,
};
const appended = (id: number, lamport_timestamp: number): object => ({
  id,
  lamport_timestamp,
  node_id: 8001,
  seen: id - 1,
  physical_timestamp,
});

const postMessage: Operation = {
  id: 'appendMessage',
  method: 'POST',
  path: '/',
  group: 'write',
  writes: true,
  summary: { en: 'Append one message', es: 'Añadir un mensaje' },
  description:
    'Responds once a majority of the nodes have the message on disk. Send the message in the body or in the `message` ' +
    'parameter, but not both. A body without a Content-Type is treated as text. A form must have only the `message` field, ' +
    'and a form body that starts with a brace is parsed as JSON. ' +
    unconditional,
  parameters: [message, ...writeParameters],
  bodyOptional: true,
  body: {
    [json]: { schema: schema('NewMessage') },
    [text]: { schema: schema('MessageText') },
    [form]: { schema: fields({ message: schema('MessageText') }) },
  },
  answers: [jsonAnswer(200, 'The message is committed.', schema('Appended'), 'Lamport-Time', 'Log-Id')],
  errors: [...ofWrites, ...ofBodies],
  examples: [
    { path: '/', body: jsonBody('{"message": "hello"}'), status: 200, answer: appended(1, 38) },
    { path: '/', body: { type: text, text: "it's text" }, status: 200, answer: appended(2, 48) },
    { path: '/?message=in%20the%20query', status: 200, answer: appended(3, 57) },
    { path: '/', body: { type: form, text: 'message=from+a+form' }, status: 200, answer: appended(4, 60) },
    {
      path: '/?timeout=2000',
      headers: { 'Idempotency-Key': 'order-17' },
      body: jsonBody('{"message": "pay 10"}'),
      status: 200,
      answer: appended(5, 64),
    },
    refused('/', 'KEY_REUSED', 'this Idempotency-Key was already used with a different body', {
      headers: { 'Idempotency-Key': 'order-17' },
      body: jsonBody('{"message": "pay 99"}'),
    }),
    refused('/', 'MESSAGE_NOT_TEXT', 'found number', { body: jsonBody('{"message": 17}') }),
  ],
};

const postMessages: Operation = {
  id: 'appendMessages',
  method: 'POST',
  path: '/messages',
  group: 'write',
  writes: true,
  summary: { en: 'Append a batch of messages', es: 'Añadir un lote de mensajes' },
  description:
    'Appends all of the messages with consecutive ids, or none of them. ' +
    `The limit is ${maxMessagesInWrite} messages and ${maxBatchBodyBytes / 1024 / 1024} MiB. ${unconditional}`,
  parameters: writeParameters,
  body: {
    [json]: { schema: schema('NewMessages') },
    [ndjson]: { schema: { type: 'string' }, itemSchema: schema('NewMessage') },
  },
  answers: [jsonAnswer(200, 'The messages are committed.', schema('AppendedBatch'), 'Lamport-Time', 'Log-Id')],
  errors: [...ofWrites, ...ofBodies, 'BATCH_EMPTY', 'BATCH_MALFORMED', 'BATCH_TOO_LARGE'],
  examples: [
    { path: '/messages', body: jsonBody('["one", {"message": "two"}]'), status: 200, answer: batch },
    {
      path: '/messages?timeout=5000',
      body: { type: ndjson, text: '"three"\n{"message": "four"}\n' },
      status: 200,
      answer: batch,
    },
    { path: '/messages', body: jsonBody('[]'), status: 400, code: 'BATCH_EMPTY' },
  ],
};

const append: Operation = {
  id: 'appendStream',
  method: 'GET',
  path: '/append',
  group: 'write',
  writes: true,
  summary: { en: 'Append a stream of messages', es: 'Añadir un flujo de mensajes' },
  description:
    'A WebSocket (RFC 6455, version 13). The client sends frames without waiting, and the node acknowledges them in order as ' +
    'the cluster commits them. Messages enter the log in frame order. To resume a broken stream, connect to any node with the ' +
    'same `session`, set `from` to the first unacknowledged frame, and resend the same frames from there. Every message is ' +
    'appended exactly once.',
  parameters: [format, session, from, since, sent, timeout, lamportTime, logId],
  answers: [
    {
      status: 101,
      description: 'The WebSocket is open.',
      headers: ['Upgrade', 'Sec-WebSocket-Accept', 'Log-Id'],
    },
  ],
  errors: [
    ...ofParameters,
    'UPGRADE_REQUIRED',
    'TOO_MANY_STREAMS',
    'LOG_REPLACED',
    'LOG_NOT_CAUGHT_UP',
    'NO_LEADER',
    'DISK_FULL',
    'IDENTITY_LOST',
    'STOPPING',
    'STARTING',
  ],
  examples: [{ path: '/append', status: 426, code: 'UPGRADE_REQUIRED' }],
  webSocket: {
    send:
      'Frames, numbered starting at `from`. Each is one message with `format=text`, or one batch with `format=ndjson`. ' +
      'Send a close frame when you are done. Outstanding acknowledgements are still delivered.',
    receive:
      'Text frames with one or more NDJSON lines each. The lines are acknowledgements. After a failure, the last line is an error.',
    lineSchema: { oneOf: [schema('StreamLine'), schema('StreamFailure')] },
    closeCodes: {
      1000: 'all frames were answered',
      1001: 'the node is shutting down',
      1008: 'client error; the close reason is the error code',
      1009: 'a message or batch is too large',
      1011: 'a bug in the node',
      1013: 'try again later; the close reason is the error code',
    },
    example: {
      session: 'numbers-1',
      frames: ['one', 'two', 'three'],
      line: { n: 3, first_id: 10, count: 3, lamport_timestamp: 98 },
    },
  },
};

export const writeOperations: readonly Operation[] = [postMessage, postMessages, append];
