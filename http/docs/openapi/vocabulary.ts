/**
 * The types that describe this API. Each operation is described once, and the OpenAPI document (document.ts), the page at /docs
 * (../page.ts) and the tests are generated from that description.
 *
 * - Every route in app.ts and in the files named routes.ts has exactly one `Operation`, listed in operations.ts.
 * - Limits, codes and texts that exist in the code are imported from it, never duplicated.
 * - Every example is a request that can be sent to a node unchanged, in the order of the operations. The example response has
 *   the same fields as the real one. Only a receipt must be replaced by the one that the claim really returned.
 */
import { type ErrorCode, errors } from '../../answer/errors.ts';
import type { AnswerHeader } from './answerHeaders.ts';
import type { Schema } from './jsonSchema.ts';

export const languages = ['en', 'es'] as const;
export type Language = (typeof languages)[number];
export type Said = Readonly<Record<Language, string>>;

export interface Parameter {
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

export interface RequestBody {
  readonly type: string;
  readonly text: string;
}

export interface Example {
  /** The path, including the query string. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: RequestBody;
  /** Undefined if the node exits instead of responding. */
  readonly status: number | undefined;
  /** The value of a JSON response, or the text of any other. Error responses are generated from `code`. */
  readonly answer?: unknown;
  /** The media type of the response. Default: JSON. */
  readonly type?: string;
  readonly code?: ErrorCode;
  readonly detail?: string;
}

/** The messages that are exchanged on an open WebSocket. */
export interface WebSocketTalk {
  readonly send: string;
  readonly receive: string;
  /** The schema of each line that the server sends. */
  readonly lineSchema: Schema;
  readonly closeCodes: Readonly<Record<number, string>>;
  readonly example: {
    readonly session: string;
    readonly frames: readonly string[];
    readonly line: unknown;
  };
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

/** The groups of operations, in display order. */
export const groups = {
  write: { en: 'Write', es: 'Escribir' },
  read: { en: 'Read', es: 'Leer' },
  streams: { en: 'Named streams', es: 'Flujos con nombre' },
  groups: { en: 'Consumer groups', es: 'Grupos de consumidores' },
  queues: { en: 'Job queues', es: 'Colas de trabajos' },
  node: { en: 'Node', es: 'Nodo' },
  metrics: { en: 'Metrics', es: 'Métricas' },
  description: { en: 'API reference', es: 'Referencia de la API' },
  chaos: { en: 'Chaos', es: 'Caos' },
} as const satisfies Readonly<Record<string, Said>>;
export type Group = keyof typeof groups;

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

/** An example of a request that fails. */
export const refused = (
  path: string,
  code: ErrorCode,
  detail: string,
  request?: Pick<Example, 'headers' | 'body'>,
): Example => ({
  path,
  ...request,
  status: errors[code].status,
  code,
  detail,
});
export const jsonBody = (text: string): RequestBody => ({ type: json, text });
