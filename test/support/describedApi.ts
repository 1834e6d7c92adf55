/** Validates responses against an OpenAPI document: status, media type, headers and every property of the body. */
import { Ajv2020, type ValidateFunction } from 'ajv/dist/2020.js';

export interface Given {
  readonly method: string;
  /** The path as written in the document, such as `/messages/{id}`. */
  readonly template: string;
  readonly status: number;
  readonly headers: NodeJS.Dict<string | string[]>;
  readonly body: string;
}

type Schema = Readonly<Record<string, unknown>>;
interface Content {
  readonly schema: Schema;
  readonly 'x-itemSchema'?: Schema;
}
interface Response {
  readonly headers?: Readonly<Record<string, unknown>>;
  readonly content?: Readonly<Record<string, Content>>;
}
interface Described {
  readonly responses: Readonly<Record<string, Response>>;
  readonly requestBody?: { readonly content: Readonly<Record<string, Content>> };
  readonly 'x-websocket'?: { readonly lineSchema: Schema };
}
export interface OpenApi {
  readonly paths: Readonly<Record<string, Readonly<Record<string, Described>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

/** Forbids properties that the schema does not list. Clients must tolerate them, but here they reveal gaps in the document. */
function closed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(closed);
  if (typeof value !== 'object' || value === null) return value;
  const members = Object.entries(value).map(([name, member]) => [name, closed(member)]);
  return {
    ...Object.fromEntries(members),
    ...('type' in value && 'properties' in value && 'required' in value && { additionalProperties: false }),
  };
}

const asItIs = (value: unknown): unknown => value;

const hasAtMostBytes = (maxBytes: number, value: unknown): boolean =>
  Buffer.byteLength(typeof value === 'string' ? value : (JSON.stringify(value) ?? '')) <= maxBytes;

export class OpenApiValidator {
  readonly #document: OpenApi;
  readonly #ajv = new Ajv2020({
    strict: true,
    allowUnionTypes: true,
    allErrors: true,
    inlineRefs: false,
    code: { optimize: false },
  });
  /** By the schema's text, because many operations share their schemas, and compiling is slow. */
  readonly #compiled = new Map<string, ValidateFunction>();

  /** With `isExact`, an object may have properties that its schema does not list, unless the schema forbids that. */
  constructor(document: OpenApi, { isExact = false } = {}) {
    this.#document = document;
    this.#ajv
      .addKeyword({ keyword: 'x-maxBytes', validate: hasAtMostBytes })
      .addKeyword('components')
      .addSchema({ components: (isExact ? asItIs : closed)(JSON.parse(JSON.stringify(document.components))) }, 'api');
  }

  /** Throws if the schema itself is invalid. */
  faultsOfValue(schema: Schema, value: unknown): readonly string[] {
    const text = JSON.stringify(schema).replaceAll('"$ref":"#/', '"$ref":"api#/');
    const validate = this.#compiled.get(text) ?? this.#ajv.compile(JSON.parse(text) as Schema);
    this.#compiled.set(text, validate);
    if (validate(value)) return [];
    return (validate.errors ?? []).map(({ instancePath, message, params }) => {
      return `${instancePath || 'it'} ${message} ${JSON.stringify(params)}`;
    });
  }

  operation(method: string, template: string): Described | undefined {
    return this.#document.paths[template]?.[method.toLowerCase()];
  }

  /** Returns one sentence for each way in which the response differs from the document. */
  faultsOf(given: Given): readonly string[] {
    const { method, template, status, headers } = given;
    const call = `${method} ${template}`;
    const response = this.operation(method, template)?.responses[status];
    if (!response) return [`${call} does not say that it may answer ${status}: ${given.body.slice(0, 200)}`];
    // OpenAPI lists headers by status, not by media type, and a live tail has no last message.
    const isTail = String(headers['content-type']).startsWith('text/event-stream');
    // Whether these are sent depends on the request: a prefix has no id, and a 204 may not be for a producer. A node is rarely sick.
    const isOptional = (name: string): boolean =>
      name === 'Node-Sick' ||
      name === 'Log-Warning' ||
      name === 'Stream-Id' ||
      (status === 204 && name.startsWith('Producer-')) ||
      (isTail && name === 'Last-Id');
    const expected = Object.keys(response.headers ?? {}).filter((name) => !isOptional(name));
    const missing = status >= 400 ? [] : expected.filter((name) => !headers[name.toLowerCase()]);
    return [
      ...missing.map((name) => `${call} ${status} comes without its header ${name}`),
      ...this.#faultsOfBody(response.content, given).map((fault) => `${call} ${status}: ${fault}`),
    ];
  }

  #faultsOfBody(content: Readonly<Record<string, Content>> | undefined, { headers, body }: Given): readonly string[] {
    const [type = ''] = String(headers['content-type'] ?? '').split(';', 1);
    if (!content) return body === '' ? [] : ['it has a body'];
    const found = content[type] ?? content['*/*'];
    return found ? this.faultsOfContent(found, type, body) : [`${type} is not among its media types`];
  }

  faultsOfContent({ schema, 'x-itemSchema': itemSchema }: Content, type: string, body: string): readonly string[] {
    const value = type === 'application/json' ? JSON.parse(body) : valueOfForm(type, body);
    const items = itemSchema ? itemsOf(type, body).flatMap((item) => this.faultsOfValue(itemSchema, item)) : [];
    return [...this.faultsOfValue(schema, value), ...items];
  }
}

const valueOfForm = (type: string, body: string): unknown =>
  type === 'application/x-www-form-urlencoded' ? Object.fromEntries(new URLSearchParams(body)) : body;

/** Parses the lines of NDJSON, or the data fields of server-sent events. */
export function itemsOf(type: string, body: string): readonly unknown[] {
  const lines = body.split('\n').filter((line) => line !== '');
  const data = type === 'text/event-stream' ? lines.flatMap((line) => /^data: (.*)$/.exec(line)?.[1] ?? []) : lines;
  return data.map((line) => JSON.parse(line) as unknown);
}
