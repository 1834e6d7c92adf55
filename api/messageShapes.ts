/** What is sent to and from the calls on plain messages. Pure. */
import { maxMessagesInWrite } from '../protocol/formats/write.ts';
import { maxBodyBytes } from './content.ts';
import { errorMembers } from './errorShape.ts';
import { nodeId, nonEmpty } from './nodeShapes.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

export const maxMessageBytes = 1024 * 1024;
/** A message of 1 MiB can be larger as JSON: "é" takes two bytes, but six as "\u00e9". */
export const maxSingleBodyBytes = 3 * maxMessageBytes + 1024;

// ------------------------------------------------------------------------------------------------------- requests

export const textField = (description: string): field.Field<string, string> =>
  field.withCode('MESSAGE_TOO_LARGE', field.text(description, { maxBytes: maxMessageBytes, mayBeEmpty: true }));

export const messageText = shape.named(
  'MessageText',
  textField(`A message: at most ${maxMessageBytes / 1024 / 1024} MiB as UTF-8.`),
);

export const messageForm = field.object('', { message: messageText });

const textOrObject = shape.either(
  'One message: `"text"` or `{"message": "text"}`. Other members beside `message` are ignored.',
  messageText,
  shape.object('', { message: messageText }),
);
export const newMessage = shape.named('NewMessage', {
  ...textOrObject,
  schema: { ...textOrObject.schema, 'x-maxBytes': maxBodyBytes },
});

const batch = nonEmpty(shape.list('The messages of one atomic write. They get consecutive ids.', newMessage));
export const newMessages = shape.named('NewMessages', {
  ...batch,
  schema: { ...batch.schema, maxItems: maxMessagesInWrite },
});

// ------------------------------------------------------------------------------------------------------ responses

const id = shape.integer(
  'The position in the log: 1, 2, 3 … Ids are consecutive, except for the gap that a rescue leaves.',
  1,
);
const lamport = shape.integer('The Lamport time, which increases along the log.', 1);
const origin = nodeId('The node that accepted the message from the client.');
const seen = shape.integer('The highest id that this node had committed when it accepted the message.');
const seconds = shape.number('The time at that node, in seconds; for debugging only.');

export const message = shape.named(
  'Message',
  shape.object('A committed message.', {
    id,
    content: messageText,
    lamport_timestamp: lamport,
    node_id: origin,
    physical_timestamp: seconds,
    seen,
  }),
);

export const appended = shape.named(
  'Appended',
  shape.object('A message that is on disk on a majority of the nodes.', {
    id,
    lamport_timestamp: lamport,
    node_id: origin,
    seen,
    physical_timestamp: seconds,
  }),
);

export const appendedBatch = shape.named(
  'AppendedBatch',
  shape.object('Messages that are on disk on a majority of the nodes.', {
    count: shape.integer('The number of messages.', 1),
    first_id: id,
    messages: nonEmpty(shape.list('', shape.object('', { id, lamport_timestamp: lamport }))),
    node_id: origin,
    seen,
    physical_timestamp: seconds,
  }),
);

export const streamLine = shape.named(
  'StreamLine',
  shape.object('Acknowledges all frames since the previous line, up to frame `n`.', {
    n: shape.integer('The number of the last acknowledged frame.', 1),
    first_id: shape.integer('The id of the first message in these frames. The others follow consecutively.', 1),
    count: shape.integer('The number of messages in these frames.', 1),
    lamport_timestamp: shape.integer('The Lamport time of the first message. The others follow consecutively.', 1),
  }),
);

export const streamFailure = shape.named(
  'StreamFailure',
  shape.object('The last line of a failed stream. The error applies to frame `n` and all later frames.', {
    n: shape.integer('The first unacknowledged frame.', 1),
    ...errorMembers,
  }),
);

export const relation = shape.named(
  'Relation',
  shape.object('How a relates to b.', {
    relation: shape.oneOf('`before`: a could have caused b.', ['before', 'after', 'concurrent', 'same']),
  }),
);
