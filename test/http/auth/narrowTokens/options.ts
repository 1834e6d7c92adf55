/**
 * Lists the options that a call declares, and those that a request uses, in the same words. Pure.
 *
 * An option is a parameter, a header, a media type or a field. Each word of a choice is an option of its own, and so is `true` for a flag.
 */
import { type Call, writesToLog } from '../../../../api/call.ts';
import { mediaTypes } from '../../../../api/content.ts';
import { keyHeaders, sessionHeaders } from '../../../../api/headers.ts';
import { resolved, type Schema } from '../../../../api/schema/jsonSchema.ts';
import type { Request } from './sending.ts';

/** Stands for all values that a schema accepts. */
const everything = Symbol('everything');

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === 'object' && value !== null;

function* optionsIn(given: Schema, path: string, value: unknown, outer: readonly Schema[] = []): Generator<string> {
  const schema = resolved(given);
  if (value === undefined) return;
  yield path;
  if (outer.includes(schema)) return;
  const within = (inner: Schema, place: string, part: unknown) =>
    optionsIn(inner, path + place, part, [...outer, schema]);
  const words = [schema.type].flat().includes('boolean') ? [true] : (schema.enum ?? []);
  for (const word of words)
    if (word !== null && (value === everything || `${value}` === `${word}`)) yield `${path}=${word}`;
  const parts = value === everything ? [everything] : isObject(value) ? Object.values(value) : [];
  for (const [name, property] of Object.entries(schema.properties ?? {}))
    yield* within(property, `.${name}`, isObject(value) ? value[name] : parts[0]);
  for (const part of parts) {
    if (schema.items) yield* within(schema.items, '[]', part);
    if (schema.additionalProperties) yield* within(schema.additionalProperties, '.*', part);
  }
  for (const alternative of [...(schema.oneOf ?? []), ...(schema.anyOf ?? [])]) yield* within(alternative, '', value);
}

export const headersOf = (call: Call): readonly string[] =>
  [
    ...(call.headers ?? []),
    ...(call.isKeyed ? keyHeaders : []),
    ...(writesToLog(call) || call.query?.consistency ? sessionHeaders : []),
  ].map(({ name }) => name);

/** The options that the request uses, or without one all that the call has. */
export function* optionsOf(call: Call, request?: Request): Generator<string> {
  yield 'the call itself';
  const query = new URLSearchParams(request?.url.split('?')[1]);
  for (const [name, { schema }] of Object.entries(call.query ?? {}))
    yield* optionsIn(schema, `the parameter ${name}`, request ? (query.get(name) ?? undefined) : everything);
  for (const name of headersOf(call)) if (!request || name in request.headers) yield `the header ${name}`;
  const contents = call.body?.contents ?? {};
  const sentType = request?.headers['Content-Type'] ?? '';
  for (const [type, { schema }] of Object.entries(contents)) {
    if (request && type !== (sentType in contents ? sentType : '*/*')) continue;
    yield `a body of the type ${type}`;
    if (type === mediaTypes.json)
      yield* optionsIn(schema, 'body', request ? JSON.parse(request.body ?? '') : everything);
  }
}
