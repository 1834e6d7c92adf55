/**
 * The frames of `/v1/socket` (docs/socket.md). Pure.
 *
 * A frame holds one or more records, separated by U+001E, which cannot occur in JSON. A record is a head in JSON, a line feed, and a
 * body. Bodies are not parsed here, so they reach their route as the client wrote them. The head of a joint write has `keys`,
 * and its body has one line for each.
 */

import { HttpError } from '../../api/errors.ts';
import { nameIn } from '../../api/parsing/query.ts';
import { objectIn } from '../../protocol/formats/json.ts';
import type { RawPart } from '../exchange.ts';

export interface CallRecord {
  readonly id: number;
  readonly method: string;
  readonly path: string;
  readonly headers: Record<string, string>;
  readonly body: Buffer;
  readonly parts?: readonly RawPart[];
}
export interface CancelRecord {
  readonly cancel: number;
}

/** Larger calls belong on HTTP, where they hold up no others, and where the token is checked before the body is read. */
export const maxFrameBytes = 128 * 1024;

/** Each step of a joint write blocks the event loop for all its parts. */
export const maxParts = 256;

export const separator = '\x1e';
const [separatorByte, lineFeed] = [0x1e, 0x0a];
const headerNames = ['Authorization', 'Content-Type', 'Idempotency-Key', 'Key-Since', 'Lamport-Time', 'Log-Id'];
/** Each name in lower case, by its usual spelling and by that. */
const knownHeaders = new Map(
  headerNames.flatMap((name) => [name, name.toLowerCase()].map((spelling) => [spelling, name.toLowerCase()] as const)),
);

/** Returns all records of a frame, or what is wrong with the first bad one. */
export function recordsIn(frame: Buffer): (CallRecord | CancelRecord)[] | HttpError {
  const records: (CallRecord | CancelRecord)[] = [];
  for (let at = 0; at <= frame.length;) {
    const found = frame.indexOf(separatorByte, at);
    const end = found < 0 ? frame.length : found;
    const record = recordIn(frame.subarray(at, end));
    if (typeof record === 'string') return badFrame(`record ${records.length + 1} ${record}`);
    records.push(record);
    at = end + 1;
  }
  return records;
}

export const badFrame = (why: string): HttpError =>
  new HttpError('MALFORMED_REQUEST', `no call of this frame was made, because ${why}`);

function recordIn(bytes: Buffer): CallRecord | CancelRecord | string {
  const found = bytes.indexOf(lineFeed);
  const headEnd = found < 0 ? bytes.length : found;
  const { id, method, path, headers = {}, keys, cancel, ...others } = objectIn(bytes.toString('utf8', 0, headEnd));
  for (const name in others) return `has the unknown field ${nameIn(name)}`;
  if (isId(cancel) && id === undefined) return { cancel };
  if (!isId(id) || typeof method !== 'string' || typeof path !== 'string' || cancel !== undefined)
    return 'must begin with a line like {"id":1,"method":"POST","path":"/v1/append"} or {"cancel":1}';
  if (!/^\/[!-~]*$/.test(path)) return 'must have a path that is percent-encoded';
  if (typeof headers !== 'object' || headers === null) return 'must have an object as its "headers"';
  const lowered: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const known = knownHeaders.get(name) ?? knownHeaders.get(name.toLowerCase());
    if (!known || known in lowered || typeof value !== 'string')
      return `has the header ${nameIn(name)}; only these are accepted, once and as strings: ${headerNames.join(', ')}`;
    lowered[known] = value;
  }
  const body = bytes.subarray(headEnd + 1);
  if (keys === undefined) return { id, method, path, headers: lowered, body };
  if ('idempotency-key' in lowered) return 'has both "keys" and an Idempotency-Key';
  const parts = partsIn(keys, body);
  return typeof parts === 'string' ? parts : { id, method, path, headers: lowered, body, parts };
}

function partsIn(keys: unknown, body: Buffer): RawPart[] | string {
  const isList = Array.isArray(keys) && keys.length > 0 && keys.length <= maxParts;
  if (!isList || !keys.every((key) => typeof key === 'string'))
    return `must have 1 to ${maxParts} strings as its "keys"`;
  const parts: RawPart[] = [];
  let at = 0;
  for (const key of keys) {
    if (at >= body.length) break;
    const found = body.indexOf(lineFeed, at);
    const end = found < 0 ? body.length : found;
    parts.push({ key, body: body.subarray(at, end) });
    at = end + 1;
  }
  return parts.length === keys.length && at >= body.length
    ? parts
    : 'must have one line in its body for each of its "keys"';
}

const isId = (value: unknown): value is number => Number.isSafeInteger(value);

/** A response without an id is about the whole connection. */
export const answerRecord = (id: number | null, status: number, headers: object, body: string): string =>
  `{"id":${id},"status":${status},"headers":${JSON.stringify(headers)}}\n${body}`;
