/** Turns a request body into a stream's messages, and messages back into a response body. */

import { HttpError } from '../../api/errors.ts';
import { checkedJson } from '../../api/parsing/json.ts';
import type { StreamMessage } from '../../database/reading/reading.ts';
import { envelopeFieldsOf, isJson } from '../../database/schema/envelopes.ts';
import { elementsOf } from '../../protocol/formats/json.ts';
import { maxMessagesInWrite } from '../../protocol/formats/write.ts';

const jsonType = 'application/json';
/** One place in a write is taken by its operation. */
const maxValues = maxMessagesInWrite - 1;

/** In a JSON stream, each element of an array is a message. In any other stream, the whole body is one. */
export function messagesOf(contentType: string, body: Buffer): readonly Buffer[] | HttpError {
  if (body.length === 0) return [];
  if (!isJson(contentType)) return [body];
  const json = checkedJson(body);
  if (json instanceof HttpError) return json;
  const values = elementsOf(json) ?? [json];
  return values.length > maxValues
    ? new HttpError('BATCH_TOO_LARGE', `an append has at most ${maxValues} messages`)
    : values.map((value) => Buffer.from(value));
}

/** How a response shows messages: as they are, or each in an envelope with its stream and offset. */
export interface Form {
  readonly contentType: string;
  readonly hasEnvelopes: boolean;
}
export const envelopes: Form = { contentType: jsonType, hasEnvelopes: true };

const [opening, separator, closing] = ['[', ',', ']'].map((text) => Buffer.from(text)) as [Buffer, Buffer, Buffer];

/** Encodes one piece of a response. JSON messages form one array across all its pieces. */
export function bodyOf(form: Form, messages: readonly StreamMessage[], { isFirst = true, isLast = true } = {}): Buffer {
  const values = messages.map((message) => (form.hasEnvelopes ? envelopeOf(message) : message.value));
  if (!isJson(form.contentType)) return Buffer.concat(values);
  const parts = values.flatMap((value, i) => (isFirst && i === 0 ? [value] : [separator, value]));
  return Buffer.concat([...(isFirst ? [opening] : []), ...parts, ...(isLast ? [closing] : [])]);
}

const envelopeOf = (message: StreamMessage): Buffer => Buffer.from(`{${envelopeFieldsOf(message)}}`);
