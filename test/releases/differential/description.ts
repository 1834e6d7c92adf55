/** Reads the operations, their schemas and their examples from the `/openapi.json` of the released node. */
import { jsonHeaders, type Request } from './request.ts';

export interface Schema {
  readonly $ref?: string;
  readonly type?: string;
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema;
  readonly items?: Schema;
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly enum?: readonly string[];
  readonly pattern?: string;
  readonly minimum?: number;
  readonly maximum?: number;
  readonly maxLength?: number;
  readonly maxItems?: number;
}

export interface Parameter {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly schema: Schema;
}

interface DescribedOperation {
  readonly operationId: string;
  readonly parameters?: readonly Parameter[];
  readonly requestBody?: { readonly content: Readonly<Record<string, { readonly schema: Schema }>> };
  readonly 'x-codeSamples': readonly { readonly source: string }[];
}

export interface Description {
  readonly paths: Readonly<Record<string, Readonly<Record<string, DescribedOperation>>>>;
  readonly components: { readonly schemas: Readonly<Record<string, Schema>> };
}

export interface Operation {
  readonly id: string;
  readonly method: string;
  /** The path as the description writes it, such as `/v1/groups/{name}`. */
  readonly template: string;
  readonly parameters: readonly Parameter[];
  /** The schema of a JSON body, without references. */
  readonly body: Schema | undefined;
  readonly examples: readonly Request[];
}

export function operationsIn({ paths, components }: Description): readonly Operation[] {
  const resolved = (schema: Schema): Schema =>
    JSON.parse(JSON.stringify(schema), (_, value) =>
      value?.$ref ? resolved(components.schemas[value.$ref.split('/').at(-1)] ?? {}) : value,
    );
  return Object.entries(paths).flatMap(([template, methods]) =>
    Object.entries(methods).map(([name, described]): Operation => {
      const method = name.toUpperCase();
      const body = described.requestBody?.content['application/json']?.schema;
      const commands = described['x-codeSamples'].filter(({ source }) => source.startsWith('curl '));
      return {
        id: described.operationId,
        method,
        template,
        parameters: described.parameters ?? [],
        body: body && resolved(body),
        examples: commands.map(({ source }) => requestIn(method, source)),
      };
    }),
  );
}

/** The description gives whole requests only as curl commands. */
function requestIn(method: string, command: string): Request {
  const words = (command.match(/(?:'[^']*'|\\'|[^\s'])+/g) ?? []).map((word) =>
    word.replace(/'([^']*)'|\\(')/g, '$1$2'),
  );
  const valuesOf = (flag: string): string[] => words.filter((_, i) => words[i - 1] === flag);
  const [json] = valuesOf('--json');
  const headers = Object.fromEntries(valuesOf('--header').map((header) => header.split(': ')));
  return {
    method,
    url: (words.at(-1) ?? '').replace(/^http:\/\/[^/]+/, ''),
    headers: json === undefined ? headers : { ...jsonHeaders, ...headers },
    body: json ?? valuesOf('--data-binary')[0],
  };
}

/** The names that generated clients depend on. */
export function namesIn({ paths, components }: Description): readonly string[] {
  const operations = Object.entries(paths).flatMap(([template, methods]) =>
    Object.entries(methods).flatMap(([method, { operationId, parameters = [] }]) => [
      `operation ${operationId} at ${method} ${template}`,
      ...parameters.map((parameter) => `${parameter.in} parameter ${parameter.name} of ${operationId}`),
    ]),
  );
  return [...operations, ...Object.keys(components.schemas).map((name) => `schema ${name}`)];
}
