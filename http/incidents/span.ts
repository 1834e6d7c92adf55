/** Parses the requested period: `since=3h`, or the timestamps `from` and `to`. Pure. */

import type { Span } from '../../diagnosis/incidents/leaderTerms.ts';
import { type HttpError, invalid } from '../answer/errors.ts';
import type { Query } from '../request/query.ts';
import { normalizeTime, restoreZonePlus } from '../request/times.ts';

const units: Readonly<Record<string, number>> = { s: 1000, min: 60_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
export const spanAccepted = 'a number with s, min, h or d, such as 90s, 15min, 3h or 7d';
export const momentAccepted = 'a time such as 2026-03-01T15:00:00Z, or milliseconds since 1970';
const hourMs = 3_600_000;

/** Parses a duration into milliseconds. Returns null if it is invalid. */
export function lengthIn(text: string): number | null {
  const [, count = '', unit = ''] = /^(\d{1,9}(?:\.\d{1,3})?)(s|min|m|h|d)$/.exec(text) ?? [];
  const ms = Number(count) * (units[unit] ?? 0);
  return ms > 0 ? ms : null;
}

/** Parses a time, or a number of milliseconds since 1970. Returns null if it is invalid. */
export function momentIn(text: string): number | null {
  if (/^\d{10,14}$/.test(text)) return Number(text);
  const at = Date.parse(normalizeTime(text) ?? '');
  return Number.isNaN(at) ? null : at;
}

/** The default period is the last hour. `to` defaults to now. */
export function spanIn(query: Query, now: number): Span | HttpError {
  const since = query.get('since');
  const from = restoreZonePlus(query.get('from'));
  const to = restoreZonePlus(query.get('to'));
  const bad = (detail: string): HttpError => invalid(detail);
  if (since !== undefined && (from ?? to) !== undefined) return bad('since stands alone, without from and to');
  const ms = since === undefined ? hourMs : lengthIn(since);
  if (ms === null) return bad(`since is ${spanAccepted}`);
  const ends = to === undefined ? now : momentIn(to);
  if (ends === null) return bad(`to is ${momentAccepted}`);
  const begins = from === undefined ? Math.min(ends, now) - ms : momentIn(from);
  if (begins === null) return bad(`from is ${momentAccepted}`);
  if (begins >= Math.min(ends, now)) return bad('from is before to, and before now');
  return { from: Math.round(begins), to: Math.round(Math.min(ends, now)) };
}
