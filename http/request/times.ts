/** The text form of a wall time. Pure. */

const rfc3339 = /^(\d{4}-\d\d-\d\d)[Tt](?:[01]\d|2[0-3]):\d\d:\d\d(?:\.\d{1,9})?(?:[Zz]|[+-]\d\d:\d\d)$/;
export const aTime = 'a time from 1970 on with its zone, such as 2030-01-31T09:00:00Z';

/** Returns milliseconds since 1970, or undefined. `Date.parse` alone would take February 30 for a day in March. */
export function parseTime(text: unknown): number | undefined {
  const day = typeof text === 'string' ? rfc3339.exec(text)?.[1] : undefined;
  const ms = day ? Date.parse(text as string) : Number.NaN;
  return ms >= 0 && new Date(day as string).toISOString().startsWith(day as string) ? ms : undefined;
}

/** The messages of a write share their time, and formatting it takes longer than the rest of an envelope. */
let last = { ms: 0, text: new Date(0).toISOString() };
export function timeText(ms: number): string {
  if (ms !== last.ms) last = { ms, text: new Date(ms).toISOString() };
  return last.text;
}
