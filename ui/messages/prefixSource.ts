/**
 * Reads all streams below a prefix. The node scans the log for that, so a response may have no messages, and only say
 * where to go on.
 */

import type { Envelope } from '../../api/envelopes.ts';
import { envelopeOf } from '../../client/stored.ts';
import { offsetOf, pathOf } from './address.ts';
import { withQuotedValues } from './content.ts';
import type { Row } from './rowWindow.ts';
import { only, type Source, streamRowOf, timeoutMs } from './source.ts';

type Call = (path: string, options: { readonly signal: AbortSignal }) => Promise<Response>;

export async function prefixPage(call: Call, name: string, query: string, leaving: AbortSignal) {
  const signal = AbortSignal.any([leaving, AbortSignal.timeout(timeoutMs)]);
  const response = await call(`/v1/stream/${pathOf(name)}?${query}`, { signal });
  const envelopes: Envelope[] = JSON.parse(withQuotedValues(await response.text()));
  return {
    rows: envelopes.map((envelope): Row => ({ ...streamRowOf(envelopeOf(envelope)), stream: envelope.stream })),
    previous: response.headers.get('stream-previous-offset'),
    next: response.headers.get('stream-next-offset'),
    isUpToDate: response.headers.has('stream-up-to-date'),
  };
}

export function prefixSource(call: Call, name: string): Source {
  /** Nothing lies between the place that `query` names and the offset `next`, so a quiet prefix is not scanned again at every poll. */
  let scanned = { query: '', next: '' as string | null };

  async function forward(query: string, signal: AbortSignal): Promise<readonly Row[]> {
    for (;;) {
      const { rows, next, isUpToDate } = await prefixPage(
        call,
        name,
        scanned.query === query ? `offset=${scanned.next}` : query,
        signal,
      ).catch((error) => only('OFFSET_GONE', error) && prefixPage(call, name, 'offset=first', signal));
      if (rows.length > 0) return rows;
      scanned = { query, next };
      if (isUpToDate) return [];
    }
  }
  const before: Source['before'] = async (id, count, signal) => {
    const query = `last=${Math.min(count, 1000)}${id === Infinity ? '' : `&before=${offsetOf(id)}`}`;
    const page = await prefixPage(call, name, query, signal).catch((error) => void only('OFFSET_GONE', error));
    if (!page) return { rows: [], start: 'trimmed' };
    if (page.rows.length === 0 && page.previous) return before(Number.parseInt(page.previous, 10), count, signal);
    return { rows: page.rows, start: page.previous ? null : 'first' };
  };
  return {
    before,
    after: async (id, count, signal) => (await forward(`offset=${offsetOf(id)}`, signal)).slice(0, count),
    get: async (id, signal) => (await before(id + 1, 1, signal)).rows.find((row) => row.id === id),
    since: async (time, signal) => (await forward(`since=${time.toISOString()}`, signal))[0],
  };
}
