/**
 * Reads all streams below a prefix. The node scans the log for that, so a response may have no messages, and only say
 * where to go on.
 */

import type { Envelope } from '../../api/envelopes.ts';
import { envelopeOf } from '../../client/stored.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { listStreams, send } from '../api.ts';
import { offsetOf } from './address.ts';
import { withQuotedValues } from './content.ts';
import type { Row } from './rowWindow.ts';
import { only, type Source, streamRowOf, timeoutMs } from './source.ts';

type Query = RouteQuery<'GET /v1/stream/*name'>;

export async function prefixPage(name: string, query: Query, signal: AbortSignal) {
  const response = await send('GET /v1/stream/*name', { params: { name }, query, signal, timeoutMs });
  const envelopes: Envelope[] = JSON.parse(withQuotedValues(await response.text()));
  return {
    rows: envelopes.map((envelope): Row => ({ ...streamRowOf(envelopeOf(envelope)), stream: envelope.stream })),
    previous: response.headers.get('stream-previous-offset'),
    next: response.headers.get('stream-next-offset'),
    isUpToDate: response.headers.has('stream-up-to-date'),
  };
}

/** Each stream takes a call, so a page with more streams than this checks them in turn. */
const streamsPerCheck = 10;

/** The rows of one stream that were truncated, or deleted with the stream. */
async function removedOf(stream: string, all: readonly Row[], signal: AbortSignal): Promise<readonly Row[]> {
  const rows = all.filter((row) => row.stream === stream);
  const [listed] = await listStreams({ query: { prefix: stream, limit: 1 }, signal });
  if (listed?.stream !== stream) return rows;
  return rows.filter(({ id }) => id < listed.id || id <= Number.parseInt(listed.truncated_to ?? '0', 10));
}

export function prefixSource(name: string): Source {
  /** Nothing lies between the place that the query names and the offset `next`, so a quiet prefix is not scanned again at every poll. */
  let scanned = { key: '', next: '' };
  let unchecked: string[] = [];

  async function forward(query: Query, signal: AbortSignal): Promise<readonly Row[]> {
    const key = JSON.stringify(query);
    for (;;) {
      const from = scanned.key === key ? { offset: scanned.next } : query;
      const { rows, next, isUpToDate } = await prefixPage(name, from, signal).catch(
        (error) => only('OFFSET_GONE', error) && prefixPage(name, { offset: 'first' }, signal),
      );
      if (rows.length > 0) return rows;
      scanned = { key, next: `${next}` };
      if (isUpToDate) return [];
    }
  }
  const before: Source['before'] = async (id, count, signal) => {
    const query = { last: Math.min(count, 1000), before: id === Infinity ? undefined : offsetOf(id) };
    const page = await prefixPage(name, query, signal).catch((error) => void only('OFFSET_GONE', error));
    if (!page) return { rows: [], start: 'trimmed' };
    if (page.rows.length === 0 && page.previous) return before(Number.parseInt(page.previous, 10), count, signal);
    return { rows: page.rows, start: page.previous ? null : 'first' };
  };
  return {
    before,
    after: async (id, count, signal) => (await forward({ offset: offsetOf(id) }, signal)).slice(0, count),
    get: async (id, signal) => (await before(id + 1, 1, signal)).rows.find((row) => row.id === id),
    findRemoved: async (rows, signal) => {
      if (unchecked.length === 0) unchecked = [...new Set(rows.toReversed().flatMap(({ stream }) => stream ?? []))];
      const checks = unchecked.splice(0, streamsPerCheck).map((stream) => removedOf(stream, rows, signal));
      return (await Promise.all(checks)).flat();
    },
    since: async (time, signal) => (await forward({ since: time.toISOString() }, signal))[0],
  };
}
