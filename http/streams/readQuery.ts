/** Checks which parameters of a stream read go together. Pure. */

import type { QueryOf } from '../../api/call.ts';
import { invalid } from '../../api/errors.ts';
import type { readStream } from '../../api/streamReads.ts';
import type { Lamport } from '../../protocol/epoch.ts';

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

export function readQueryOf(query: QueryOf<typeof readStream>, isPrefix: boolean): ReadQuery {
  const { offset, live, cursor, envelope: hasEnvelopes, touch, last, before, since, until } = query;
  if (since !== undefined && (offset !== undefined || last !== undefined))
    throw invalid('since excludes offset and last');
  if (until !== undefined && (live || last !== undefined || offset === 'last'))
    throw invalid('until excludes live and last');
  if ((since ?? 0) > (until ?? Number.POSITIVE_INFINITY)) throw invalid('since must not be later than until');
  if (live && offset === undefined && since === undefined) throw invalid('a live read needs an offset');
  if (before !== undefined && last === undefined) throw invalid('before needs last');
  if (isPrefix && offset === 'last') throw invalid('offset=last needs a single stream; for a prefix, use last=1');
  if (isPrefix && touch === true) throw invalid('a prefix read cannot restart a time to live');
  if (last !== undefined && (!(hasEnvelopes || isPrefix) || offset !== undefined))
    throw invalid('last needs envelope=true, and no offset');
  return {
    offset: offset ?? 0,
    live,
    cursor,
    hasEnvelopes,
    touches: touch ?? true,
    last,
    before: before ?? Number.POSITIVE_INFINITY,
    since,
    until,
  };
}
