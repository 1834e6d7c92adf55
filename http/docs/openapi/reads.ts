/** The operations that read the log. */
import { ofReads } from './errorAnswers.ts';
import { after, idIn, last, lastEventId, limit, readParameters } from './parameters.ts';
import { schema } from './schemas.ts';
import { eventStream, json, jsonAnswer, ndjson, type Operation, refused } from './vocabulary.ts';

const hello = {
  id: 1,
  content: 'hello',
  lamport_timestamp: 38,
  node_id: 8001,
  physical_timestamp: 1795418878.819,
  seen: 0,
};
const text = { ...hello, id: 2, content: "it's text", lamport_timestamp: 48, seen: 1 };

const getMessages: Operation = {
  id: 'listMessages',
  method: 'GET',
  path: '/messages',
  group: 'read',
  summary: { en: 'List messages, or follow them live', es: 'Listar mensajes o seguirlos en vivo' },
  description:
    'A list of any size is streamed as fast as the client reads it, and ends with the last message that was committed when the ' +
    'request began. With `Accept: text/event-stream` the response is a live tail: existing messages first, then new ones, with ' +
    "each message's id as the event id. A client that was reading a different log gets a `replaced` event, then this log from " +
    'the start. A tail ends at a gap in the ids, and resuming from there returns `MESSAGE_GONE`. ' +
    "A client that sends `Cache-Control: no-cache`, as a browser's `EventSource` does, gets a `gone` event instead, followed by " +
    'the messages after the gap. For such a client, a temporary error is a tail that ends immediately, so that it reconnects.',
  parameters: [after, last, limit, ...readParameters, lastEventId],
  answers: [
    {
      status: 200,
      description: 'Committed messages in log order, as JSON, NDJSON or server-sent events, depending on `Accept`.',
      headers: ['Lamport-Time', 'Log-Id', 'Last-Id'],
      content: {
        [json]: { schema: { type: 'array', items: schema('Message') } },
        [ndjson]: { schema: { type: 'string' }, itemSchema: schema('Message') },
        [eventStream]: { schema: { type: 'string' }, itemSchema: schema('Message') },
      },
    },
    {
      status: 204,
      description:
        'The live tail has already reached its `limit`. This status stops an `EventSource` from reconnecting.',
    },
  ],
  errors: [...ofReads, 'ARCHIVE_UNAVAILABLE', 'MESSAGE_GONE', 'NOT_ACCEPTABLE', 'TOO_MANY_TAILS'],
  examples: [
    { path: '/messages?limit=2', status: 200, answer: [hello, text] },
    { path: '/messages?last=1', status: 200, answer: [text] },
    {
      path: '/messages?after=1&limit=1',
      headers: { Accept: ndjson },
      status: 200,
      type: ndjson,
      answer: `${JSON.stringify(text)}\n`,
    },
    {
      path: '/messages?after=1&limit=1',
      headers: { Accept: eventStream },
      status: 200,
      type: eventStream,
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
};

const getMessage: Operation = {
  id: 'getMessage',
  method: 'GET',
  path: '/messages/:id',
  group: 'read',
  summary: { en: 'Get one message', es: 'Obtener un mensaje' },
  description:
    'Send the `Lamport-Time` of the response that gave you the id, and any node will return the message or wait for it.',
  parameters: [idIn('id', 'Id of the message.'), ...readParameters],
  answers: [jsonAnswer(200, 'The message.', schema('Message'), 'Lamport-Time', 'Log-Id')],
  errors: [...ofReads, 'ARCHIVE_UNAVAILABLE', 'MESSAGE_NOT_FOUND', 'MESSAGE_GONE'],
  examples: [
    { path: '/messages/1', status: 200, answer: hello },
    refused('/messages/1000000', 'MESSAGE_NOT_FOUND', 'no message 1000000; the newest on this node is 12'),
  ],
};

const getRelation: Operation = {
  id: 'getRelation',
  method: 'GET',
  path: '/messages/:a/relation/:b',
  group: 'read',
  summary: { en: 'Get the causal order of two messages', es: 'Obtener el orden causal de dos mensajes' },
  description:
    'a is before b if the node that accepted b had already committed a, or if a came first in the same request. ' +
    'If neither is before the other, they are concurrent.',
  parameters: [idIn('a', 'Id of the first message.'), idIn('b', 'Id of the second message.'), ...readParameters],
  answers: [jsonAnswer(200, 'How a relates to b.', schema('Relation'), 'Lamport-Time', 'Log-Id')],
  errors: [...ofReads, 'ARCHIVE_UNAVAILABLE', 'MESSAGE_NOT_FOUND', 'MESSAGE_GONE'],
  examples: [{ path: '/messages/1/relation/2', status: 200, answer: { relation: 'before' } }],
};

export const readOperations: readonly Operation[] = [getMessages, getMessage, getRelation];
