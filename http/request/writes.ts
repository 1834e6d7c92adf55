/** Reads what all writes have in common, whether they go to the log, to a stream or to a consumer group. */
import type { IncomingMessage } from 'node:http';
import type { NodeFacade } from '../../actors/facade.ts';
import { maxKeyBytes } from '../../actors/protocol/dedup/keys.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { HttpError, orThrow, refusalOf } from '../answer/errors.ts';
import type { Exchange } from '../answer/exchange.ts';
import { lamportTimeOf } from './lamportTime.ts';
import { integerOf, maxTimeoutMs, parametersOf, parseInteger, parseQuery, type Query } from './query.ts';

export const maxBatchBodyBytes = 4 * 1024 * 1024;

export interface WriteOptions {
  readonly timeoutMs: number;
  readonly lamportTime: Lamport | undefined;
  readonly key?: string | undefined;
  readonly keySince?: Lamport | undefined;
}
export type WriteHead = WriteOptions & { readonly query: Query };
/** A call that writes to the log. `body` has the bytes that the client sent. */
export type Write = WriteOptions & { readonly body: Buffer };

export interface WriteRules {
  /** The accepted query parameters. Default: `timeout`. With `any`, unknown ones are ignored, as the stream protocol asks. */
  readonly parameters?: readonly string[] | 'any';
  readonly timeouts?: { readonly min: number; readonly max: number; readonly otherwise: number };
  /** Whether the call accepts an idempotency key. */
  readonly isKeyed?: boolean;
  /** Whether the call can turn out to be a removal, which full disks still accept. */
  readonly mayRemove?: boolean;
}

/** The default is long, because a single 503 ends an idempotent producer of the stream protocol. */
const streamTimeouts = { min: 1, max: maxTimeoutMs, otherwise: maxTimeoutMs };

/** Parses the query and the headers. Their errors, and a node that accepts no writes, are reported before the body is read. */
export function writeHeadOf(
  node: NodeFacade,
  req: IncomingMessage,
  { parameters = ['timeout'], timeouts = streamTimeouts, isKeyed = false, mayRemove = false }: WriteRules,
  partsHaveKeys = false,
): WriteHead | HttpError {
  const busy = node.writeRefusal();
  if (busy && !(mayRemove && busy.code === 'DISK_FULL')) return refusalOf(busy);
  const query = parameters === 'any' ? parseQuery(req.url ?? '') : parametersOf(req.url ?? '', parameters);
  if (query instanceof HttpError) return query;
  const timeoutMs = integerOf(query, 'timeout', timeouts);
  if (timeoutMs instanceof HttpError) return timeoutMs;
  const lamportTime = lamportTimeOf(node, req);
  if (lamportTime instanceof HttpError) return lamportTime;
  const key = isKeyed ? keyOf(req) : undefined;
  if (key instanceof HttpError) return key;
  const keySince = isKeyed ? keySinceOf(req, partsHaveKeys || key !== undefined) : undefined;
  if (keySince instanceof HttpError) return keySince;
  return { query, timeoutMs, lamportTime, key, keySince };
}

/** Parses the headers that all writes to the log share. Throws an `HttpError` if one is invalid. */
export function writeOptionsOf(node: NodeFacade, { req, parts }: Exchange, timeoutMs: number): WriteOptions {
  const lamportTime = orThrow(lamportTimeOf(node, req));
  const key = orThrow(keyOf(req));
  const keySince = orThrow(keySinceOf(req, parts !== undefined || key !== undefined));
  return { timeoutMs, lamportTime, key, keySince };
}

/** Node joins repeated headers with a comma. A request with two keys is refused, because neither is clearly the right one. */
function keyOf(req: IncomingMessage): string | undefined | HttpError {
  const header = req.headers['idempotency-key'];
  if (header === undefined) return undefined;
  const isTwice = header.includes(',') && (req.headersDistinct['idempotency-key']?.length ?? 1) > 1;
  return isTwice ? new HttpError('HEADER_INVALID', 'Idempotency-Key was sent twice') : checkKey(header);
}

function keySinceOf({ headers }: IncomingMessage, hasKey: boolean): Lamport | undefined | HttpError {
  const text = headers['key-since'];
  if (text === undefined) return undefined;
  if (!hasKey) return new HttpError('HEADER_INVALID', 'Key-Since requires an Idempotency-Key');
  const value = typeof text === 'string' ? parseInteger(text) : undefined;
  return (
    value ?? new HttpError('HEADER_INVALID', 'Key-Since must be an integer: the Lamport-Time of an earlier response')
  );
}

/** A key must be printable ASCII, so its length in characters equals its length in bytes. */
export function checkKey(key: string | string[]): string | HttpError {
  if (typeof key === 'string' && key.length >= 1 && key.length <= maxKeyBytes && /^[\x20-\x7e]+$/.test(key)) return key;
  return new HttpError('HEADER_INVALID', `Idempotency-Key must be 1 to ${maxKeyBytes} printable ASCII characters`);
}
