/** Parses the headers of a stream call into requests for the leader. Pure. */
import type { IncomingHttpHeaders } from 'node:http';
import { HttpError } from '../../api/errors.ts';
import { parsePosition } from '../../api/parsing/offsets.ts';
import { parseInteger } from '../../api/parsing/query.ts';
import { normalizeTime } from '../../api/parsing/times.ts';
import { decodedName } from '../../api/streamPath.ts';
import { parseOffset } from '../../database/schema/envelopes.ts';
import { maxTextBytes } from '../../database/schema/limits.ts';
import { type AppendRequest, type CreateRequest, type ForkRequest, noMessage } from '../../database/schema/requests.ts';
import type { Producer } from '../../database/schema/rows.ts';

const streamsPath = '/v1/stream/';

/** Reads headers, and remembers the first error. */
class Headers {
  readonly #headers: IncomingHttpHeaders;
  error: HttpError | undefined;

  constructor(headers: IncomingHttpHeaders) {
    this.#headers = headers;
  }

  fail(detail: string): null {
    this.error ??= new HttpError('HEADER_INVALID', detail);
    return null;
  }
  raw(name: string): string | null {
    return this.#headers[name.toLowerCase()]?.toString() ?? null;
  }
  parsed<T>(name: string, parse: (text: string) => T | undefined, accepted: string): T | null {
    const text = this.raw(name);
    return text === null ? null : (parse(text) ?? this.fail(`${name} must be ${accepted}`));
  }
  text(name: string): string | null {
    const fits = (text: string): boolean => text !== '' && Buffer.byteLength(text) <= maxTextBytes;
    return this.parsed(name, (text) => (fits(text) ? text : undefined), `1 to ${maxTextBytes} bytes long`);
  }
  integer(name: string): number | null {
    const parse = (text: string): number | undefined => (/^0./.test(text) ? undefined : parseInteger(text));
    return this.parsed(name, parse, 'a whole number without sign or leading zeros');
  }
  get close(): boolean {
    return this.raw('Stream-Closed')?.toLowerCase() === 'true';
  }
  get contentType(): string | null {
    return this.raw('Content-Type') ? this.text('Content-Type') : null;
  }
}

const booleans = new Map([
  ['true', true],
  ['false', false],
]);
const anOffset = 'an offset from an earlier response';

export function createRequestOf(name: string, given: IncomingHttpHeaders): CreateRequest | HttpError {
  const headers = new Headers(given);
  const ttlSeconds = headers.integer('Stream-TTL');
  const expiresAt = headers.parsed('Stream-Expires-At', normalizeTime, 'a time such as 2030-01-31T12:00:00Z');
  if (ttlSeconds !== null && expiresAt !== null) headers.fail('send Stream-TTL or Stream-Expires-At, but not both');
  const { contentType, close } = headers;
  if (contentType !== null && !/^[\w.+-]+\/[\w.+-]+\s*(?:;|$)/.test(contentType))
    headers.fail('Content-Type must be a media type such as application/json');
  const keep = headers.parsed('Stream-Keep', (text) => booleans.get(text.toLowerCase()), 'true or false') ?? false;
  const fork = forkOf(headers);
  return headers.error ?? { kind: 'create', name, contentType, ttlSeconds, expiresAt, keep, fork, close };
}

function forkOf(headers: Headers): ForkRequest | null {
  const path = headers.raw('Stream-Forked-From');
  const offset = headers.parsed('Stream-Fork-Offset', parsePosition, anOffset);
  const subOffset = headers.integer('Stream-Fork-Sub-Offset');
  if (path === null)
    return offset === null && subOffset === null ? null : headers.fail('a fork needs Stream-Forked-From');
  if (!path.startsWith(streamsPath)) return headers.fail(`Stream-Forked-From must begin with ${streamsPath}`);
  const source = decodedName(path.slice(streamsPath.length));
  if (source instanceof HttpError) return headers.fail(`Stream-Forked-From is invalid: ${source.detail}`);
  return { source, offset, subOffset: subOffset ?? 0, resolved: null };
}

export function appendRequestOf(name: string, given: IncomingHttpHeaders): AppendRequest | HttpError {
  const headers = new Headers(given);
  const parseExpected = (text: string): number | undefined => (text === '-1' ? noMessage : parseOffset(text));
  const expected = headers.parsed('Stream-Expected-Offset', parseExpected, `-1 or ${anOffset}`);
  const [producer, seq] = [producerOf(headers), headers.text('Stream-Seq')];
  const { contentType, close } = headers;
  return headers.error ?? { kind: 'append', name, contentType, ifMissing: null, close, producer, seq, expected };
}

function producerOf(headers: Headers): Producer | null {
  const id = headers.text('Producer-Id');
  const [epoch, sequence] = [headers.integer('Producer-Epoch'), headers.integer('Producer-Seq')];
  if (id !== null && epoch !== null && sequence !== null) return { id, epoch, sequence };
  if (id === null && epoch === null && sequence === null) return null;
  return headers.fail('Producer-Id, Producer-Epoch and Producer-Seq must be sent together');
}
