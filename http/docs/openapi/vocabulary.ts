/**
 * The types that describe this API. Each operation is described once, and the OpenAPI document (document.ts), the page at /docs
 * (../page.ts) and the tests are generated from that description.
 *
 * - Every route in app.ts and in the files named routes.ts has exactly one `Operation`, listed in operations.ts.
 * - Limits, codes and texts that exist in the code are imported from it, never duplicated.
 * - Every example is a request that can be sent to a node unchanged, in the order of the operations. The example response has
 *   the same fields as the real one. Only a receipt must be replaced by the one that the claim really returned.
 */
import type { ErrorCode } from '../../answer/errors.ts';
import type { AnswerHeader } from '../../api/answerHeaders.ts';
import type { Topic as Group, Translations as Said, WebSocketTalk } from '../../api/call.ts';
import type { Example } from '../../api/examples.ts';
import type { Schema } from '../../api/jsonSchema.ts';
import type { Right } from '../../auth/rights.ts';

export { type Language, languages, topics as groups } from '../../api/call.ts';
export { refused, sentJson as jsonBody } from '../../api/examples.ts';
export type { Example, Group, Said, WebSocketTalk };

export interface Parameter {
  readonly required?: boolean;
  readonly name: string;
  readonly in: 'query' | 'header' | 'path';
  readonly description: string;
  readonly schema: Schema;
}

export interface Content {
  readonly schema: Schema;
  /** The schema of each NDJSON line, or of the data of each server-sent event. */
  readonly itemSchema?: Schema;
}

/** A response that is not an error, with its content by media type. */
export interface Answer {
  readonly status: number;
  readonly description: string;
  readonly headers?: readonly AnswerHeader[];
  readonly content?: Readonly<Record<string, Content>>;
}

export interface Operation {
  /** A unique id, also used as the anchor on the page. */
  readonly id: string;
  readonly method: 'GET' | 'POST' | 'PATCH' | 'PUT' | 'DELETE';
  /** The path in the router's syntax: `/messages/:id`, or `/v1/stream/*name` if the parameter may contain slashes. */
  readonly path: string;
  readonly group: Group;
  /** Whether the operation exists only when chaos is enabled. */
  readonly chaos?: boolean;
  /** Whether it is guarded as a write, which needs a token if any is configured and is refused for foreign origins. */
  readonly writes?: boolean;
  /** The right that the route checks for each stream. Other routes get theirs from `rightsFor`. */
  readonly right?: 'read' | 'write';
  /** Set for a declared call. */
  readonly rights?: readonly Right[];
  readonly isOpen?: boolean;
  readonly summary: Said;
  readonly description: string;
  readonly parameters?: readonly Parameter[];
  readonly body?: Readonly<Record<string, Content>>;
  /** Whether the request is valid without a body, for example because a parameter replaces it. */
  readonly bodyOptional?: boolean;
  readonly answers: readonly Answer[];
  /** The errors that it can return in addition to the common ones in errorAnswers.ts. */
  readonly errors: readonly ErrorCode[];
  readonly examples: readonly Example[];
  readonly webSocket?: WebSocketTalk;
}

export const json = 'application/json';
export const ndjson = 'application/x-ndjson';
export const eventStream = 'text/event-stream';
export const text = 'text/plain';
export const form = 'application/x-www-form-urlencoded';

export const jsonContent = (schema: Schema) => ({ [json]: { schema } });
export const jsonAnswer = (
  status: number,
  description: string,
  schema: Schema,
  ...headers: AnswerHeader[]
): Answer => ({
  status,
  description,
  headers,
  content: jsonContent(schema),
});
/** A listing with one JSON object per line. */
export const linesAnswer = (description: string, itemSchema: Schema): Answer => ({
  status: 200,
  description,
  headers: ['Lamport-Time'],
  content: { [ndjson]: { schema: { type: 'string' }, itemSchema } },
});
