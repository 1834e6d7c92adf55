/**
 * Schedules: timers that the leader sets again in the operation that fires them (R85). Pure.
 *
 * Only the leader computes a time, and logs it, because nodes may have different data on time zones.
 */
import { Cron } from 'croner';
import type { Schedule } from './timers.ts';

export const scheduleLimits = { minEveryMs: 100, cronsInWrite: 100 } as const;

const dayMs = 86_400_000;

/** A fixed time that the clock skips runs at the end of the gap, and one that it repeats runs once. */
function nextMatch(cron: string, timezone: string, after: number): number | undefined {
  const options = { timezone, fixedTimeRule: 'no-wildcard', mode: '5-or-6-parts' } as const;
  return new Cron(cron, options).nextRun(new Date(after))?.getTime();
}

/** Returns why a pattern and a zone do not make a schedule, or null if they do. */
export function cronError(cron: string, timeZone: string, now: number): string | null {
  try {
    new Intl.DateTimeFormat('en', { timeZone });
  } catch {
    return `has the unknown time zone ${JSON.stringify(timeZone)}; use a name such as "Europe/Berlin"`;
  }
  const invalid = `has the invalid pattern ${JSON.stringify(cron)}`;
  // Croner would take this for a single date.
  if (cron.includes(':')) return `${invalid}: it must have five fields, or six with the seconds`;
  try {
    return nextMatch(cron, timeZone, now) === undefined
      ? `has the pattern ${JSON.stringify(cron)}, which never matches`
      : null;
  } catch (error) {
    return `${invalid}: ${(error as Error).message.replace(/^Cron\w+: /, '')}`;
  }
}

/**
 * The first planned time after both `planned` and `now`. So the runs that an outage has missed are skipped, and a clock that is set back
 * repeats none. A leader that does not know the zone tries again a day later, so that the schedule never stops.
 */
export function nextTimeOf(schedule: Schedule, planned: number, now: number): number {
  const after = Math.max(planned, now);
  if ('everyMs' in schedule) return after + schedule.everyMs - ((after - planned) % schedule.everyMs);
  try {
    return nextMatch(schedule.cron, schedule.timeZone, after) ?? after + dayMs;
  } catch {
    return after + dayMs;
  }
}

export const isSameSchedule = (a: Schedule, b: Schedule): boolean =>
  'everyMs' in a
    ? 'everyMs' in b && a.everyMs === b.everyMs
    : 'cron' in b && a.cron === b.cron && a.timeZone === b.timeZone;
