/** Response headers, each described once. */
import type { Schema } from './schema/jsonSchema.ts';

type Header = { readonly description: string; readonly schema: Schema };
const text = (description: string): Header => ({ description, schema: { type: 'string' } });
const integerFrom = (minimum: number, description: string): Header => ({
  description,
  schema: { type: 'integer', minimum },
});

export const answerHeaders = {
  'Lamport-Time': integerFrom(
    0,
    'The latest Lamport time that the client has read or written. Send it with the next request, to any node.',
  ),
  'Log-Id': text('Identifies the log, once it has an entry. Ids and Lamport times are only meaningful within one log.'),
  'Log-Format': integerFrom(1, 'The log format that the cluster has agreed on.'),
  'Log-Warning': text('What the owner of the log must act on, in words. A worker should report it once.'),
  'Node-Sick': text(
    'Why other nodes would serve better: the disk of this one is slow or hangs, or it keeps failing. Any answer may have this header.',
  ),
  'Last-Id': integerFrom(
    0,
    'The id of the last message in a list, or 0 if the list is empty. A list that ends earlier was cut off. Live tails ' +
      'do not have this header.',
  ),
  'Stream-Next-Offset': text('The offset from which to continue reading. After a write, it is the tail of the stream.'),
  'Stream-Id': integerFrom(
    1,
    'Identifies the stream: one that is created again under the same name has another id. Prefix reads have none.',
  ),
  'Producer-Epoch': integerFrom(0, "The producer's current epoch. Only sent to a producer."),
  'Producer-Seq': integerFrom(
    0,
    'The highest `Producer-Seq` that the stream has accepted in this epoch. Only sent to a producer.',
  ),
  'Producer-Expected-Seq': integerFrom(0, 'If a producer has left a gap, the `Producer-Seq` that must come next.'),
  'Producer-Received-Seq': integerFrom(0, 'If a producer has left a gap, the `Producer-Seq` of this request.'),
  'Retry-After': integerFrom(1, 'How many seconds to wait before retrying. Only sent when a retry is safe.'),
  'WWW-Authenticate': text('How to send a token.'),
  Allow: text('The methods that this path supports.'),
  Upgrade: text('`websocket`'),
  'Sec-WebSocket-Accept': text('Completes the WebSocket handshake (RFC 6455).'),
  'Sec-WebSocket-Version': text('`13`'),
  ETag: text(
    'Identifies this version, for `If-None-Match`. The ETag of `GET /cluster` is for `If-Match` on `PATCH /cluster`.',
  ),
  'Content-Language': text('The language of the headings.'),
};

export type AnswerHeader = keyof typeof answerHeaders;
