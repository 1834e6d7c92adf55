/** Response headers, each described once. */
import type { Schema } from './jsonSchema.ts';

export const answerHeaders = {
  'Lamport-Time': {
    description:
      'The newest Lamport time that the client has seen or made; to be sent with the next call, to any node.',
    schema: { type: 'integer', minimum: 0 },
  },
  'Log-Id': {
    description: 'Names the log, once it has an entry: ids and Lamport times count in that one only.',
    schema: { type: 'string' },
  },
  'Last-Id': {
    description:
      'The id of the last message in a list, or 0 if the list is empty. A list that ends earlier was cut off. Live tails ' +
      'do not have this header.',
    schema: { type: 'integer', minimum: 0 },
  },
  'Retry-After': {
    description: 'Seconds after which a retry makes sense; only where it is safe.',
    schema: { type: 'integer', minimum: 1 },
  },
  'WWW-Authenticate': { description: 'How a token is sent.', schema: { type: 'string' } },
  Allow: { description: 'The methods that this path has.', schema: { type: 'string' } },
  Upgrade: { description: '`websocket`', schema: { type: 'string' } },
  'Sec-WebSocket-Accept': { description: 'The handshake of RFC 6455.', schema: { type: 'string' } },
  'Sec-WebSocket-Version': { description: '`13`', schema: { type: 'string' } },
  ETag: {
    description:
      'Identifies this version, for `If-None-Match`; that of `GET /cluster` is for `If-Match` on `PATCH /cluster`.',
    schema: { type: 'string' },
  },
  'Content-Language': { description: 'Language of the headings.', schema: { type: 'string' } },
} as const satisfies Readonly<Record<string, { readonly description: string; readonly schema: Schema }>>;

export type AnswerHeader = keyof typeof answerHeaders;
