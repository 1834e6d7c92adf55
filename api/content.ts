/** The bodies of requests and responses: their media types and shapes, and who reads or writes them. Pure. */

import type { AnswerHeader } from './answerHeaders.ts';
import { HttpError } from './errors.ts';
import type { Field } from './schema/fields.ts';
import { resolved, type Schema } from './schema/jsonSchema.ts';
import { parseBody } from './schema/parse.ts';
import type { Shape } from './schema/shapes.ts';

export const mediaTypes = {
  json: 'application/json',
  ndjson: 'application/x-ndjson',
  eventStream: 'text/event-stream',
  text: 'text/plain',
  form: 'application/x-www-form-urlencoded',
} as const;

export interface Content {
  readonly schema: Schema;
  /** The schema of each NDJSON line, or of the data of each server-sent event. */
  readonly itemSchema?: Schema;
}
/** The forms that a body can have, by media type. */
export type Contents = Readonly<Record<string, Content>>;

// ------------------------------------------------------------------------------------------------------- requests

/** The limit on a body, unless its call has a lower one. No field within a body can be larger. */
export const maxBodyBytes = 4 * 1024 * 1024;

/** `Value` is what the handler gets, and `Sent` is the JSON that the client writes. */
export interface Body<Value = unknown, Sent = unknown> {
  readonly contents: Contents;
  /** Whether a request can be valid without a body. */
  readonly isOptional: boolean;
  readonly maxBytes: number;
  /** Absent if the handler reads the body from the connection itself. */
  readonly parse?: (bytes: Buffer) => Value;
  /** Carries the type for the compiler. It is never set. */
  readonly type?: readonly [Sent];
}

interface JsonBodyOptions {
  readonly maxBytes?: number;
  /** Whether an empty body is `MALFORMED_JSON`. By default, it counts as an object without fields. */
  readonly refusesEmpty?: boolean;
}

/** A JSON body, whatever its Content-Type says. The handler gets its value. */
export function jsonBody<Value, Sent>(
  field: Field<Value, Sent>,
  { maxBytes = maxBodyBytes, refusesEmpty = false }: JsonBodyOptions = {},
): Body<Value, Sent> {
  const parse = (bytes: Buffer): Value => {
    if (refusesEmpty && bytes.length === 0) throw new HttpError('MALFORMED_JSON', 'the body is empty');
    return parseBody(field, bytes);
  };
  return { contents: jsonContents(field), isOptional: mayBeEmpty(field, parse), maxBytes, parse };
}

function mayBeEmpty({ schema }: Field, parse: (bytes: Buffer) => unknown): boolean {
  try {
    parse(Buffer.alloc(0));
    return resolved(schema).type === 'object';
  } catch {
    return false;
  }
}

/** A JSON body that the handler gets as bytes and parses itself, because the call is hot or can have several parts. */
export const unparsedJsonBody = <Sent>(shape: Shape<Sent>): Body<Buffer, Sent> => ({
  contents: jsonContents(shape),
  isOptional: false,
  maxBytes: maxBodyBytes,
  parse: (bytes) => bytes,
});

/** A body of several media types, which the handler gets as bytes. */
export const bytesBody = (contents: Contents, { isOptional = false } = {}): Body<Buffer> => ({
  contents,
  isOptional,
  maxBytes: maxBodyBytes,
  parse: (bytes) => bytes,
});

/** A body that the handler reads itself, because the headers decide whether it is read, and how much of it. */
export const unreadBody = (
  contents: Contents,
  { isOptional = false, maxBytes = maxBodyBytes } = {},
): Body<undefined> => ({
  contents,
  isOptional,
  maxBytes,
});

export const jsonContents = ({ schema }: Shape): Contents => ({ [mediaTypes.json]: { schema } });

// ------------------------------------------------------------------------------------------------------ responses

/** A response that is not an error. */
export interface Answer {
  /** The handler returns a `json` response as its value, and an `empty` one as undefined. It sends the other forms itself. */
  readonly form: 'json' | 'empty' | 'lines' | 'other';
  readonly status: number;
  readonly description: string;
  readonly headers: readonly AnswerHeader[];
  readonly contents?: Contents;
}
export interface JsonAnswer<T> extends Answer {
  readonly form: 'json';
  readonly shape: Shape<T>;
}
export interface LinesAnswer<Line> extends Answer {
  readonly form: 'lines';
  readonly line: Shape<Line>;
}

export const jsonAnswer = <T>(
  status: number,
  description: string,
  shape: Shape<T>,
  ...headers: AnswerHeader[]
): JsonAnswer<T> => ({ form: 'json', status, description, headers, contents: jsonContents(shape), shape });

export const emptyAnswer = (description: string, ...headers: AnswerHeader[]): Answer & { readonly form: 'empty' } => ({
  form: 'empty',
  status: 204,
  description,
  headers,
});

/** A listing with one JSON object on each line. */
export const linesAnswer = <Line>(description: string, line: Shape<Line>): LinesAnswer<Line> => ({
  form: 'lines',
  status: 200,
  description,
  headers: ['Lamport-Time'],
  contents: { [mediaTypes.ndjson]: { schema: { type: 'string' }, itemSchema: line.schema } },
  line,
});

export const otherAnswer = (
  status: number,
  description: string,
  contents: Contents | undefined,
  ...headers: AnswerHeader[]
): Answer & { readonly form: 'other' } => ({
  form: 'other',
  status,
  description,
  headers,
  ...(contents && { contents }),
});
