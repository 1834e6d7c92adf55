/**
 * Keeps the credentials of HTTP clients out of the log. Pure.
 *
 * A response refers to its request, that to its socket and agent, and the agent to every other request of the process. So we never walk
 * into these *opaque* objects, and store an empty stand-in whose members throw. Because the stand-in exists, a test such as axios's
 * `if (error.request)` keeps its meaning. Objects are recognised by their public members, so no library has to be imported.
 */

import { asRecord } from '../../../protocol/unknown.ts';
import { mayHoldCredential, withoutCredentials, withoutQueries } from '../../values/credentials.ts';
import { define, isPrivate, lossOf, withLoss } from './losses.ts';
import { classOf, hasMethod, isField, isObject, membersOf, peek } from './shapes.ts';

/** The fields in which errors and responses keep their request. */
const requestFields = ['config', 'options', 'request', 'req'];
const responseFields = /^(status(Text|Message)|data|body|text)$/;

export function isOpaque(value: unknown): value is object {
  if (!isObject(value) || lossOf(value)) return false;
  const can = (method: string): boolean => hasMethod(value, method);
  return (
    // Node's streams, sockets, requests, agents and servers, and the dispatchers of undici.
    (can('on') && (can('pipe') || can('addRequest') || can('listen') || (can('dispatch') && can('destroy')))) ||
    // Web streams, XMLHttpRequest, WebSocket, and the requests and responses of `fetch`.
    can('getReader') ||
    can('getWriter') ||
    (can('send') && 'readyState' in value) ||
    (can('clone') && 'bodyUsed' in value) ||
    // The options of axios and of got.
    ('transformRequest' in value && typeof [peek(value, 'transformRequest')].flat()[0] === 'function') ||
    ('prefixUrl' in value && 'hooks' in value && can('merge')) ||
    isHeaders(value)
  );
}

const isHeaders = (value: object): boolean =>
  hasMethod(value, 'get') && (peek(value, Symbol.toStringTag) === 'Headers' || hasMethod(value, 'getAuthorization'));

const hasStatus = (value: object): boolean =>
  (typeof peek(value, 'status') === 'number' || typeof peek(value, 'statusCode') === 'number') &&
  isObject(peek(value, 'headers'));

/** Whether it is a response that is an ordinary object, like that of axios. Plain data that only looks like one is left alone. */
export const isResponse = (value: object): boolean =>
  hasStatus(value) && [...requestFields, 'body'].some((key) => isOpaque(peek(value, key)));

/** Whether the error itself is that of an HTTP client. */
const isHttpError = (error: object): boolean =>
  peek(error, 'code') === 'ERR_INVALID_URL' ||
  peek(error, 'name') === 'FetchError' || // This is the error of node-fetch and ofetch.
  isOpaque(peek(error, 'response')) ||
  requestFields.map((key) => peek(error, key)).some((part) => isOpaque(part) || (isObject(part) && 'headers' in part));

/** Returns an object that has none of the value's members. */
export const withheld = (value: object): object => (lossOf(value) ? value : withOnly(value, []));

function withOnly(value: object, fields: readonly (readonly [string, unknown])[]): object {
  const kept = Object.fromEntries(fields);
  const lost = membersOf(value).filter((key) => !Object.hasOwn(kept, key) && !isPrivate(key) && !/^\d/.test(key));
  const name = classOf(value).replace(/^(Object)?$/, 'request or connection');
  return withLoss(kept, { class: name, lost, withheld: true });
}

/** Responses and headers are the only opaque objects that keep anything. */
export function opaqueStandInOf(value: object): object {
  if (isHeaders(value)) return harmlessHeadersOf(value);
  if (!hasStatus(value)) return withheld(value);
  const fields = membersOf(value).flatMap((key): [string, unknown][] => {
    // Some getters print a warning that they are deprecated.
    if (isPrivate(key) || !(isField(value, key) || /^(status.*|ok|redirected|headers|body)$/.test(key))) return [];
    const field = peek(value, key);
    if (key === 'headers') return [[key, harmlessHeadersOf(field as object)]];
    const isKept = responseFields.test(key)
      ? !/function|symbol/.test(typeof field)
      : /number|boolean/.test(typeof field);
    return isKept ? [[key, field]] : [];
  });
  return withOnly(value, fields);
}

function harmlessHeadersOf(headers: object): object {
  if (lossOf(headers)) return headers;
  const isIterable = hasMethod(headers, Symbol.iterator) && hasMethod(headers, 'get');
  const kept = {};
  const lost = new Set(isIterable ? ['get', 'has', 'entries', 'keys', 'values', 'forEach', 'getSetCookie'] : []);
  for (const [name, text] of isIterable ? (headers as Map<string, unknown>) : Object.entries(headers))
    if (mayHoldCredential(name, `${text}`)) lost.add(name);
    else if (!lost.has(name)) define(kept, name, text);
  return withLoss(kept, { class: 'Headers', lost: [...lost], withheld: true, ...(isIterable && { lookup: true }) });
}

/** What to store for a field of a response that is not opaque. */
export function responseFieldOf(key: string, field: unknown): unknown {
  if (typeof field === 'string') return key === 'url' ? withoutQueries(field) : field;
  if (!isObject(field) || isOpaque(field)) return field;
  if (key === 'headers') return harmlessHeadersOf(field);
  return requestFields.includes(key) ? withheld(field) : field;
}

/** What to store for a field of an error. */
export function errorFieldOf(error: object, key: string, field: unknown): unknown {
  // Node and undici add the bytes of a response that they cannot parse.
  if (field && (key === 'rawPacket' || (key === 'data' && peek(error, 'name') === 'HTTPParserError')))
    return withheld(asRecord(field));
  if (typeof field === 'string') {
    if (key === 'message') return withoutCredentials(field);
    return /^(url|input|base|request)$/.test(key) && isHttpError(error) ? withoutQueries(field) : field;
  }
  if (!isObject(field) || isOpaque(field) || lossOf(field)) return field;
  if (key === 'headers' && hasStatus(error)) return harmlessHeadersOf(field);
  if (key === 'response' && hasStatus(field) && !isResponse(field) && isHttpError(error))
    return Object.fromEntries(Object.keys(field).map((each) => [each, responseFieldOf(each, peek(field, each))]));
  const isRequest = (key === 'url' || requestFields.includes(key)) && isHttpError(error);
  return isRequest ? withheld(field) : field;
}
