/** Parses the length and the ends of a period, as in `since=3h` or `from=2026-03-01T15:00:00Z`. Pure. */

import { normalizeTime } from './times.ts';

const units: Readonly<Record<string, number>> = { s: 1000, min: 60_000, m: 60_000, h: 3_600_000, d: 86_400_000 };
export const spanAccepted = 'a number with s, min, h or d, such as 90s, 15min, 3h or 7d';
export const momentAccepted = 'a time such as 2026-03-01T15:00:00Z, or milliseconds since 1970';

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
