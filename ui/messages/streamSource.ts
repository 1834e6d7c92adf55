/**
 * Reads one stream, or all streams below a prefix, with each JSON value as it was written. For a prefix, the node scans the log, so a
 * response may have no messages, and only say where to go on.
 */

import type { Envelope } from '../../api/envelopes.ts';
import { envelopeOf } from '../../client/stored.ts';
import type { RouteQuery } from '../../client/wire.ts';
import { findStream, send } from '../api.ts';
import { isPrefix, offsetOf } from './address.ts';
import { hexOf, textIn, withQuotedValues } from './content.ts';
import { bytesIn, type Row } from './rowWindow.ts';
import { only, type Source, timeoutMs } from './source.ts';

type Query = RouteQuery<'GET /v1/stream/*name'>;

function rowOf(envelope: Envelope): Row {
  const { offset, time, value } = envelopeOf<string | Uint8Array>(envelope);
  const id = Number.parseInt(offset, 10);
  const text = typeof value === 'string' ? value : (textIn(value) ?? value);
  const content =
    typeof text === 'string'
      ? { content: text, bytes: bytesIn(text) }
      : { content: hexOf(text), bytes: text.length, data: text };
  return { id, lamport: id, violation: false, ...content, ...(time && { physicalSeconds: +time / 1000 }) };
}

export async function readPage(name: string, query: Query, signal: AbortSignal) {
  const response = await send('GET /v1/stream/*name', {
    params: { name },
    query: { ...query, envelope: true },
    signal,
    timeoutMs,
  });
  const envelopes: Envelope[] = JSON.parse(withQuotedValues(await response.text()));
  return {
    rows: envelopes.map((each): Row => ({ ...rowOf(each), ...(isPrefix(name) && { stream: each.stream }) })),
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
  const listed = await findStream(stream, signal);
  if (!listed) return rows;
  return rows.filter(({ id }) => id < listed.id || id <= Number.parseInt(listed.truncated_to ?? '0', 10));
}

export function streamSource(name: string): Source {
  /** Nothing lies between the place that the query names and the offset `next`, so a quiet prefix is not scanned again at every poll. */
  let scanned = { key: '', next: '' };
  let unchecked: string[] = [];

  async function forward(query: Query, signal: AbortSignal): Promise<readonly Row[]> {
    const key = JSON.stringify(query);
    for (;;) {
      const from = scanned.key === key ? { offset: scanned.next } : query;
      const { rows, next, isUpToDate } = await readPage(name, from, signal).catch(
        (error) => only('OFFSET_GONE', error) && readPage(name, { offset: 'first' }, signal),
      );
      if (rows.length > 0) return rows;
      scanned = { key, next: `${next}` };
      if (isUpToDate) return [];
    }
  }
  const before: Source['before'] = async (id, count, signal) => {
    const query = { last: Math.min(count, 1000), before: id === Infinity ? undefined : offsetOf(id) };
    const page = await readPage(name, query, signal).catch((error) => void only('OFFSET_GONE', error));
    if (!page) return { rows: [], start: 'trimmed' };
    if (page.rows.length === 0 && page.previous) return before(Number.parseInt(page.previous, 10), count, signal);
    // Only a prefix says whether older messages may follow.
    const mayHaveOlder = isPrefix(name) ? page.previous : page.rows.length > 0;
    return { rows: page.rows, start: mayHaveOlder ? null : 'first' };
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
