/** The text form of a wall time. Pure. */

export const timeForm = /^(\d{4}-\d\d-\d\d)([Tt ])(\d\d:\d\d)(:\d\d(?:\.\d{1,9})?)?(?:([Zz])|([+-]\d\d):?(\d\d))$/;
export const aTime = 'a time from 1970 on with its zone, such as 2030-01-31T09:00:00Z';

/**
 * Returns the time in RFC 3339 notation, which nodes of every release read, or undefined if there is no such time. A text that is
 * in that notation stays as it is. Others may have a space for the `T`, no seconds, or no colon in the zone. The zone is required,
 * because otherwise each machine would read the time differently.
 */
export function normalizeTime(text: unknown): string | undefined {
  const match = typeof text === 'string' ? timeForm.exec(text) : null;
  if (!match) return undefined;
  const [, day = '', separator, clock, seconds = ':00', utc, zoneHours, zoneMinutes] = match;
  const time = `${day}${separator === ' ' ? 'T' : separator}${clock}${seconds}${utc ?? `${zoneHours}:${zoneMinutes}`}`;
  // `Date.parse` alone would take February 30 for a day in March.
  const dayExists = new Date(day).getUTCDate() === Number(day.slice(-2));
  return dayExists && !Number.isNaN(Date.parse(time)) ? time : undefined;
}

/** Returns milliseconds since 1970, or undefined if the text is not a time from then on. */
export function parseTime(text: unknown): number | undefined {
  const ms = Date.parse(normalizeTime(text) ?? '');
  return ms >= 0 ? ms : undefined;
}

/** In a query, the unescaped plus of a time's zone arrives as a space. */
export const restoreZonePlus = (text: string | undefined): string | undefined => text?.replace(/ (?=\d\d:?\d\d$)/, '+');
