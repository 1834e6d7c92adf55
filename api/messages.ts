/** The calls that append and read plain messages, which belong to no stream. */
import { maxMessagesInWrite } from '../protocol/formats/write.ts';
import { type Call, call } from './call.ts';
import { consistency, timeout } from './common.ts';
import { emptyAnswer, jsonAnswer, maxBodyBytes, mediaTypes, otherAnswer, unreadBody } from './content.ts';
import { refused, sentJson } from './examples.ts';
import { lastEventId, sessionHeaders } from './headers.ts';
import * as shapes from './messageShapes.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

// --------------------------------------------------------------------------------------------------------- writes

const appending = { topic: 'write', effect: 'append', rights: ['write'], isKeyed: true, isTimed: true } as const;
const ofMessages = ['MESSAGE_MISSING', 'MESSAGE_NOT_TEXT', 'MESSAGE_TOO_LARGE'] as const;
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

export const appendMessage = call({
  ...appending,
  id: 'appendMessage',
  method: 'POST',
  path: '/',
  summary: { en: 'Append one message', es: 'Añadir un mensaje' },
  description:
    'Responds once a majority of the nodes have the message on disk. Send the message in the body or in the `message` ' +
    'parameter, but not both. A body without a Content-Type is treated as text. A form must have only the `message` field, ' +
    'and a form body that starts with a brace is parsed as JSON. ' +
    unconditional,
  query: { message: field.optional(shapes.textField('The message, instead of a body.')), timeout },
  body: unreadBody(
    {
      [mediaTypes.json]: { schema: shapes.newMessage.schema },
      [mediaTypes.text]: { schema: shapes.messageText.schema },
      [mediaTypes.form]: { schema: shapes.messageForm.schema },
    },
    { isOptional: true, maxBytes: shapes.maxSingleBodyBytes },
  ),
  answers: [jsonAnswer(200, 'The message is committed.', shapes.appended, 'Lamport-Time', 'Log-Id')],
  errors: ofMessages,
  examples: [
    { path: '/', body: sentJson('{"message": "hello"}'), status: 200, answer: appended(1, 38) },
    { path: '/', body: { type: mediaTypes.text, text: "it's text" }, status: 200, answer: appended(2, 48) },
    { path: '/?message=in%20the%20query', status: 200, answer: appended(3, 57) },
    { path: '/', body: { type: mediaTypes.form, text: 'message=from+a+form' }, status: 200, answer: appended(4, 60) },
    {
      path: '/?timeout=2000',
      headers: { 'Idempotency-Key': 'order-17' },
      body: sentJson('{"message": "pay 10"}'),
      status: 200,
      answer: appended(5, 64),
    },
    refused('/', 'KEY_REUSED', 'this Idempotency-Key was already used with a different body', {
      headers: { 'Idempotency-Key': 'order-17' },
      body: sentJson('{"message": "pay 99"}'),
    }),
    refused('/', 'MESSAGE_NOT_TEXT', 'found number', { body: sentJson('{"message": 17}') }),
  ],
});

export const appendMessages = call({
  ...appending,
  id: 'appendMessages',
  method: 'POST',
  path: '/messages',
  summary: { en: 'Append a batch of messages', es: 'Añadir un lote de mensajes' },
  description:
    'Appends all of the messages with consecutive ids, or none of them. ' +
    `The limit is ${maxMessagesInWrite} messages and ${maxBodyBytes / 1024 / 1024} MiB. ${unconditional}`,
  query: { timeout },
  body: unreadBody({
    [mediaTypes.json]: { schema: shapes.newMessages.schema },
    [mediaTypes.ndjson]: { schema: { type: 'string' }, itemSchema: shapes.newMessage.schema },
  }),
  answers: [jsonAnswer(200, 'The messages are committed.', shapes.appendedBatch, 'Lamport-Time', 'Log-Id')],
  errors: [...ofMessages, 'BATCH_EMPTY', 'BATCH_MALFORMED'],
  examples: [
    { path: '/messages', body: sentJson('["one", {"message": "two"}]'), status: 200, answer: batch },
    {
      path: '/messages?timeout=5000',
      body: { type: mediaTypes.ndjson, text: '"three"\n{"message": "four"}\n' },
      status: 200,
      answer: batch,
    },
    { path: '/messages', body: sentJson('[]'), status: 400, code: 'BATCH_EMPTY' },
  ],
});

const streamQuery = {
  format: field.optional(
    field.oneOf(
      'With `text`, each frame is one message. With `ndjson`, each frame is one atomic batch, like the body of `POST /messages`.',
      ['text', 'ndjson'],
    ),
    'text',
  ),
  timeout,
  session: field.optional(
    field.text(
      'A unique name for this stream, in printable ASCII without spaces. Each frame is written with the `Idempotency-Key` ' +
        '`<session>:<n>`, so the stream can be resumed on any node.',
      // The name is short enough that this key fits into `maxKeyBytes`.
      { maxBytes: 100, pattern: /^[\x21-\x7e]+$/u, accepted: '1 to 100 printable ASCII characters, without spaces' },
    ),
  ),
  from: field.optional(field.integer('The number of the first frame.', 1, 2 ** 52), 1),
  since: field.optional(
    field.integer(
      'Requires `session`. The latest Lamport time that you knew when you first sent frame `from`. If keys that old have expired, ' +
        'the stream ends with `KEY_EXPIRED`.',
    ),
  ),
  sent: field.optional(
    field.integer(
      'Requires `since`. The last frame that you sent earlier, so later frames are known to be new. Without it, any frame may be a resend.',
    ),
  ),
};

export const appendStream = call({
  id: 'appendStream',
  method: 'GET',
  path: '/append',
  topic: 'write',
  summary: { en: 'Append a stream of messages', es: 'Añadir un flujo de mensajes' },
  description:
    'A WebSocket (RFC 6455, version 13). The client sends frames without waiting, and the node acknowledges them in order as ' +
    'the cluster commits them. Messages enter the log in frame order. To resume a broken stream, connect to any node with the ' +
    'same `session`, set `from` to the first unacknowledged frame, and resend the same frames from there. Every message is ' +
    'appended exactly once.',
  effect: 'control',
  query: streamQuery,
  headers: sessionHeaders,
  hintForRefused: 'To give each frame an idempotency key, use the session parameter.',
  rights: ['write'],
  isWebSocket: true,
  webSocket: {
    send:
      'Frames, numbered starting at `from`. Each is one message with `format=text`, or one batch with `format=ndjson`. ' +
      'Send a close frame when you are done. Outstanding acknowledgements are still delivered.',
    receive:
      'Text frames with one or more NDJSON lines each. The lines are acknowledgements. After a failure, the last line is an error.',
    lineSchema: shape.either('', shapes.streamLine, shapes.streamFailure).schema,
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
  answers: [otherAnswer(101, 'The WebSocket is open.', undefined, 'Upgrade', 'Sec-WebSocket-Accept', 'Log-Id')],
  errors: [
    'TOO_MANY_STREAMS',
    'LOG_REPLACED',
    'LOG_NOT_CAUGHT_UP',
    'NO_LEADER',
    'DISK_FULL',
    'DAMAGED',
    'IDENTITY_LOST',
    'STOPPING',
    'STARTING',
  ],
  examples: [{ path: '/append', status: 426, code: 'UPGRADE_REQUIRED' }],
});

// ---------------------------------------------------------------------------------------------------------- reads

const readQuery = { timeout, consistency: field.optional(consistency, 'session') };
const reading = { topic: 'read', effect: 'read', rights: ['read'], query: readQuery } as const;
const ofLookups = ['ARCHIVE_UNAVAILABLE', 'MESSAGE_NOT_FOUND', 'MESSAGE_GONE'] as const;

const hello = {
  id: 1,
  content: 'hello',
  lamport_timestamp: 38,
  node_id: 8001,
  physical_timestamp: 1795418878.819,
  seen: 0,
};
const text = { ...hello, id: 2, content: "it's text", lamport_timestamp: 48, seen: 1 };

const eachMessage = { schema: { type: 'string' }, itemSchema: shapes.message.schema } as const;

export const listMessages = call({
  ...reading,
  id: 'listMessages',
  method: 'GET',
  path: '/messages',
  summary: { en: 'List messages, or follow them live', es: 'Listar mensajes o seguirlos en vivo' },
  description:
    'A list of any size is streamed as fast as the client reads it, and ends with the last message that was committed when the ' +
    'request began. With `Accept: text/event-stream` the response is a live tail: existing messages first, then new ones, with ' +
    "each message's id as the event id. A client that was reading a different log gets a `replaced` event, then this log from " +
    'the start. A tail ends where messages were trimmed or lost in a rescue, and resuming from there returns `MESSAGE_GONE`. ' +
    "A client that sends `Cache-Control: no-cache`, as a browser's `EventSource` does, gets a `gone` event instead, followed by " +
    'the messages after the gap. For such a client, a temporary error is a tail that ends immediately, so that it reconnects.',
  query: {
    after: field.optional(
      field.integer('Return only messages with a greater id. By default, start at the oldest one.'),
    ),
    last: field.optional(
      field.integer(
        'Return this many of the newest messages, instead of using `after`. A live tail starts with them, and then cannot have a `limit`.',
      ),
    ),
    limit: field.optional(field.integer('The maximum number of messages, counted from `after`.')),
    ...readQuery,
  },
  headers: [lastEventId],
  waits: true,
  answers: [
    otherAnswer(
      200,
      'Committed messages in log order, as JSON, NDJSON or server-sent events, depending on `Accept`.',
      {
        [mediaTypes.json]: { schema: shape.list('', shapes.message).schema },
        [mediaTypes.ndjson]: eachMessage,
        [mediaTypes.eventStream]: eachMessage,
      },
      'Lamport-Time',
      'Log-Id',
      'Last-Id',
    ),
    emptyAnswer('The live tail has already reached its `limit`. This status stops an `EventSource` from reconnecting.'),
  ],
  errors: ['ARCHIVE_UNAVAILABLE', 'MESSAGE_GONE', 'NOT_ACCEPTABLE', 'TOO_MANY_TAILS'],
  examples: [
    { path: '/messages?limit=2', status: 200, answer: [hello, text] },
    { path: '/messages?last=1', status: 200, answer: [text] },
    {
      path: '/messages?after=1&limit=1',
      headers: { Accept: mediaTypes.ndjson },
      status: 200,
      type: mediaTypes.ndjson,
      answer: `${JSON.stringify(text)}\n`,
    },
    {
      path: '/messages?after=1&limit=1',
      headers: { Accept: mediaTypes.eventStream },
      status: 200,
      type: mediaTypes.eventStream,
      answer: `retry: 1000\n\nid: 2\ndata: ${JSON.stringify(text)}\n\n`,
    },
    {
      path: '/messages?after=1&limit=1&consistency=linearizable',
      headers: { 'Lamport-Time': '1' },
      status: 200,
      answer: [text],
    },
    refused(
      '/messages?first=1',
      'UNKNOWN_PARAMETER',
      '"first" is not a parameter of this endpoint, which accepts after, last, limit, timeout, consistency',
    ),
  ],
});

export const getMessage = call({
  ...reading,
  id: 'getMessage',
  method: 'GET',
  path: '/messages/:id',
  summary: { en: 'Get one message', es: 'Obtener un mensaje' },
  description:
    'Send the `Lamport-Time` of the response that gave you the id, and any node will return the message or wait for it.',
  params: { id: field.integer('Id of the message.') },
  answers: [jsonAnswer(200, 'The message.', shapes.message, 'Lamport-Time', 'Log-Id')],
  errors: ofLookups,
  examples: [
    { path: '/messages/1', status: 200, answer: hello },
    refused('/messages/1000000', 'MESSAGE_NOT_FOUND', 'no message 1000000; the newest on this node is 12'),
  ],
});

export const getRelation = call({
  ...reading,
  id: 'getRelation',
  method: 'GET',
  path: '/messages/:a/relation/:b',
  summary: { en: 'Get the causal order of two messages', es: 'Obtener el orden causal de dos mensajes' },
  description:
    'a is before b if the node that accepted b had already committed a, or if a came first in the same request. ' +
    'If neither is before the other, they are concurrent.',
  params: { a: field.integer('Id of the first message.'), b: field.integer('Id of the second message.') },
  answers: [jsonAnswer(200, 'How a relates to b.', shapes.relation, 'Lamport-Time', 'Log-Id')],
  errors: ofLookups,
  examples: [{ path: '/messages/1/relation/2', status: 200, answer: { relation: 'before' } }],
});

export const messageCalls: readonly Call[] = [
  appendMessage,
  appendMessages,
  appendStream,
  listMessages,
  getMessage,
  getRelation,
];
