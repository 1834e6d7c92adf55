/** Parses the query of a stream read. The protocol says to ignore unknown parameters. Pure. */
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { parseOffset } from '../../actors/protocol/streams/envelopes.ts';
import { HttpError, invalid } from '../answer/errors.ts';
import { parsePosition } from '../request/offsets.ts';
import { booleanOf, integerOf, type Query } from '../request/query.ts';
import { aTime, parseTime, restoreZonePlus } from '../request/times.ts';

export interface ReadQuery {
  readonly offset: Lamport | 'first' | 'last' | 'now';
  readonly live: 'long-poll' | 'sse' | undefined;
  readonly cursor: string | undefined;
  readonly hasEnvelopes: boolean;
  /** Whether the read restarts the stream's time to live (R47). */
  readonly touches: boolean;
  /** For scrollback: this many messages before `before`. */
  readonly last: number | undefined;
  readonly before: Lamport;
  /** Wall times in milliseconds. The range includes `since`, but not `until`. */
  readonly since: number | undefined;
  readonly until: number | undefined;
}

const maxLast = 1_000;

export function readQueryOf(query: Query, isPrefix: boolean): ReadQuery | HttpError {
  const text = query.get('offset') ?? '-1';
  const offset = text === '-1' ? 0 : text === 'first' || text === 'last' || text === 'now' ? text : parsePosition(text);
  if (offset === undefined)
    return invalid('offset must be -1, first, last, now, or an offset from an earlier response');
  const live = query.get('live');
  if (live !== undefined && live !== 'long-poll' && live !== 'sse') return invalid('live must be long-poll or sse');
  const [since, until] = ['since', 'until'].map((name) => parseTime(restoreZonePlus(query.get(name))));
  if ((query.has('since') && since === undefined) || (query.has('until') && until === undefined))
    return invalid(`since and until must each be ${aTime}`);
  if (since !== undefined && (query.has('offset') || query.has('last')))
    return invalid('since excludes offset and last');
  if (until !== undefined && (live || query.has('last') || offset === 'last'))
    return invalid('until excludes live and last');
  if ((since ?? 0) > (until ?? Number.POSITIVE_INFINITY)) return invalid('since must not be later than until');
  if (live && !query.has('offset') && since === undefined) return invalid('a live read needs an offset');
  const [hasEnvelopes, touches] = [booleanOf(query, 'envelope', false), booleanOf(query, 'touch', true)];
  if (hasEnvelopes instanceof HttpError) return hasEnvelopes;
  if (touches instanceof HttpError) return touches;
  const count = integerOf(query, 'last', { min: 1, max: maxLast, otherwise: 0 });
  if (count instanceof HttpError) return count;
  const before = query.has('before') ? parseOffset(query.get('before') ?? '') : Number.POSITIVE_INFINITY;
  if (before === undefined || (query.has('before') && count === 0))
    return invalid('before must be an offset from an earlier response, and needs last');
  if (isPrefix && offset === 'last') return invalid('offset=last needs a single stream; for a prefix, use last=1');
  if (isPrefix && query.get('touch') === 'true') return invalid('a prefix read cannot restart a time to live');
  if (count > 0 && (!(hasEnvelopes || isPrefix) || query.has('offset')))
    return invalid('last needs envelope=true, and no offset');
  return {
    offset,
    live,
    cursor: query.get('cursor'),
    hasEnvelopes,
    touches,
    last: count || undefined,
    before,
    since,
    until,
  };
}
