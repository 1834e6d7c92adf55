/**
 * Builds the OpenAPI 3.1 document from the declared calls. Pure.
 *
 * Extensions cover what OpenAPI 3.1 cannot express: `x-itemSchema` (the schema of each NDJSON line or event), `x-websocket`
 * (the messages on a WebSocket), `x-chaos`, and `x-codeSamples` (shell commands).
 */

import { answerHeaders } from '../../../api/answerHeaders.ts';
import { type Call, type Topic, topics } from '../../../api/call.ts';
import { callsOf } from '../../../api/calls.ts';
import { type Answer, type Content, mediaTypes } from '../../../api/content.ts';
import { errorShape } from '../../../api/errorShape.ts';
import { type ErrorCode, errors } from '../../../api/errors.ts';
import type { Example } from '../../../api/examples.ts';
import { namedSchemasIn, type Properties, type Schema } from '../../../api/schema/jsonSchema.ts';
import { curlOf, streamCommandOf } from './commands.ts';
import { allErrors, byStatus, errorsOf, errorValue, headersOf, ofNoCall, rightsOf } from './errorAnswers.ts';
import { parametersOf } from './parameters.ts';

const { json } = mediaTypes;

type Json = Readonly<Record<string, unknown>>;

/** The API version. It must equal the version in package.json. */
export const version = '0.14.0';

const summary = 'A replicated message log. Any node can serve any request.';
const description =
  'Any request body may be sent with `Content-Encoding: gzip`. GET endpoints also support HEAD. An unknown path returns ' +
  '`NOT_FOUND`, and an unsupported method returns `METHOD_NOT_ALLOWED`. If the node has tokens, either writes or all requests ' +
  'except health checks need one, depending on its configuration. Named streams follow the Durable Streams protocol. Elsewhere, ' +
  'requests and responses are UTF-8, and endpoints that read or write messages reject unknown parameters. A byte order mark at the ' +
  'start of a request body is dropped.';

/** `base` is the node address to use in the example commands. */
export function openApiOf({ chaos, base }: { readonly chaos: boolean; readonly base: string }): Json {
  const calls = callsOf(chaos);
  const paths: Record<string, Record<string, Json>> = {};
  for (const call of calls) {
    const path = templateOf(call.path);
    paths[path] = { ...paths[path], [call.method.toLowerCase()]: operationOf(call, base) };
  }
  const used = new Set(calls.map(({ topic }) => topic));
  return {
    openapi: '3.1.1',
    info: { title: 'distributed-log', version, summary, description, license: { name: 'MIT', identifier: 'MIT' } },
    servers: [{ url: './', description: 'The node that served this document.' }],
    tags: Object.entries(topics)
      .filter(([name]) => used.has(name as Topic))
      .map(([name, { en }]) => ({ name, description: en })),
    paths,
    components: {
      schemas: schemasOf(chaos),
      headers: answerHeaders,
      examples: Object.fromEntries(allErrors.map((code) => [code, { value: errorValue(code) }])),
      responses: Object.fromEntries(ofNoCall.map((code) => [code, errorAnswer([code])])),
      securitySchemes: {
        token: {
          type: 'http',
          scheme: 'bearer',
          description:
            'An API token with the listed right, which for named streams may be limited to a prefix. Only needed if the cluster has tokens.',
        },
        session: {
          type: 'apiKey',
          in: 'cookie',
          name: 'dlog_session',
          description: 'The cookie that POST /session sets, for browsers.',
        },
      },
    },
  };
}

export const schemasOf = (chaos: boolean): Properties => namedSchemasIn([errorShape, callsOf(chaos)]);

/** `/messages/:id` -> `/messages/{id}` */
export const templateOf = (path: string): string => path.replace(/[:*](\w+)/g, '{$1}');

function operationOf(call: Call, base: string): Json {
  const { id, topic, summary, description, body, webSocket } = call;
  const parameters = parametersOf(call);
  return {
    operationId: id,
    tags: [topic],
    summary: summary.en,
    description,
    ...(topic === 'chaos' && { 'x-chaos': true }),
    ...(call.rights !== 'none' && { security: securityOf(call) }),
    ...(parameters.length > 0 && { parameters }),
    ...(body && {
      requestBody: { required: !body.isOptional, content: bodyOf(body.contents, call.examples) },
    }),
    responses: responsesOf(call),
    ...(webSocket && { 'x-websocket': webSocket }),
    'x-codeSamples': [
      ...call.examples.map((example) => ({
        lang: 'Shell',
        label: labelOf(example),
        source: curlOf(call, example, base),
      })),
      ...(webSocket ? [{ lang: 'Shell', label: '101', source: streamCommandOf(webSocket, base) }] : []),
    ],
  };
}

/** Any one of these requirements is enough. The empty one covers nodes that have no tokens configured. */
function securityOf(call: Call): readonly Json[] {
  const rights = rightsOf(call);
  const ways = rights.length === 0 ? [[]] : rights.map((right) => [right]);
  return [...ways.map((token) => ({ token })), ...ways.map((session) => ({ session })), {}];
}

const labelOf = ({ status, code, body, type }: Example): string =>
  [body?.type, status ?? 'no response', code ?? type].filter((part) => part !== undefined).join(' ');

function bodyOf(body: Readonly<Record<string, Content>>, examples: readonly Example[]): Json {
  return Object.fromEntries(
    Object.entries(body).map(([type, content]) => {
      const sent = examples.filter((example) => example.body?.type === type);
      const values = sent.map((example, i) => [`${i + 1}`, { value: bodyValue(type, example.body?.text ?? '') }]);
      return [type, contentOf(content, Object.fromEntries(values))];
    }),
  );
}

function bodyValue(type: string, text: string): unknown {
  if (type === json) return JSON.parse(text);
  return type === 'application/x-www-form-urlencoded' ? Object.fromEntries(new URLSearchParams(text)) : text;
}

function contentOf({ schema, itemSchema }: Content, examples: Json): Json {
  return {
    schema,
    ...(itemSchema && { 'x-itemSchema': itemSchema }),
    ...(Object.keys(examples).length > 0 && { examples }),
  };
}

const headerRefs = (names: readonly string[]): Json =>
  Object.fromEntries(names.map((name) => [name, { $ref: `#/components/headers/${name}` }]));

function responsesOf(call: Call): Json {
  const responses: Record<string, Json> = {};
  for (const answer of call.answers) responses[answer.status] = answerOf(answer, call.examples);
  for (const [status, codes] of byStatus(errorsOf(call))) {
    const said = call.answers.find((answer) => answer.status === status);
    responses[status] = errorAnswer(codes, said);
  }
  return responses;
}

function answerOf({ status, description, headers, contents: byType = {} }: Answer, examples: readonly Example[]): Json {
  const contents = Object.entries(byType).map(([type, one]) => {
    const shown = examples.filter((example) => example.status === status && (example.type ?? json) === type);
    return [
      type,
      contentOf(one, Object.fromEntries(shown.map((example, i) => [`${i + 1}`, { value: example.answer }]))),
    ];
  });
  return {
    description,
    ...(headers.length > 0 && { headers: headerRefs(headers) }),
    ...(contents.length > 0 && { content: Object.fromEntries(contents) }),
  };
}

/** `said` is the call's own response with the same status, if it has one that is not an error. */
function errorAnswer(codes: readonly ErrorCode[], said?: Answer): Json {
  const error: Schema = {
    allOf: [errorShape.schema, { type: 'object', properties: { code: { type: 'string', enum: codes } } }],
  };
  const own = said?.contents?.[json]?.schema;
  const headers = headersOf(codes);
  const words = codes.map((code) => `\`${code}\`: ${errors[code].error}.`).join(' ');
  return {
    description: [said?.description, words].filter((part) => part !== undefined).join(' '),
    ...(headers.length > 0 && { headers: headerRefs(headers) }),
    content: {
      [json]: {
        schema: own ? { anyOf: [own, error] } : error,
        examples: Object.fromEntries(codes.map((code) => [code, { $ref: `#/components/examples/${code}` }])),
      },
    },
  };
}
