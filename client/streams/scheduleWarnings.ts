/**
 * Warns of schedules that are valid, but probably do not do what their author meant. Only the full client has this.
 *
 * - A new `cron` schedule with an `at` more than a minute ago runs at once.
 * - An existing schedule keeps its next run, even with another `at`. This warning needs the right to read the stream.
 * - A pattern of AWS, such as `0 10 * * ? *`, runs every hour, because the first of six fields is the seconds.
 * - An abbreviated zone is ambiguous: `BST` follows the time of Bangladesh, and `EST` has no summer time.
 */

import { asRecord } from '../../protocol/unknown.ts';
import type { Append, CallOptions, PendingTimer, Schedule } from '../types.ts';
import { plainTime } from '../values/times.ts';
import type { StreamSource } from './calls.ts';
import { listings } from './listings.ts';
import { warnUser } from './warning.ts';

/** `at: new Date()` asks for a run at once, and is a little in the past by the time that we look at it. */
const recentMs = 60_000;
/** The write has succeeded, so its caller must not wait long for a warning. */
const lookupMs = 1_000;
const maxWarnings = 100;
/** What each client has warned of. */
const warned = new WeakMap<StreamSource['nodes'], Set<string>>();

const textOf = (time: Date | number): string => new Date(time).toISOString().replace('.000', '');

/**
 * Call this after the appends were written. It never rejects, and warns only once of each setting. It asks a node only about a
 * schedule that has an `at`.
 *
 * @param title What to call the schedule, instead of its timer and stream.
 */
export async function warnOfSchedules(
  source: StreamSource,
  appends: readonly Pick<Append, 'stream' | 'timers'>[],
  { signal }: CallOptions = {},
  title?: string,
): Promise<void> {
  const { runtime } = source;
  const until = runtime.now() + lookupMs;
  for (const { stream, timers } of appends) {
    let listed: Promise<PendingTimer<unknown>[]> | undefined;
    const find = async (name: string): Promise<PendingTimer<unknown> | undefined> => {
      const timeoutMs = until - runtime.now();
      // A token may lack the right to read the stream.
      if (timeoutMs > 0)
        listed ??= listings.listTimers(source, stream, { timeoutMs, ...(signal && { signal }) }).catch(() => []);
      return (await listed)?.find((timer) => timer.name === name);
    };
    for (const [name, timer] of Object.entries(timers ?? {})) {
      if (!isSchedule(timer)) continue;
      const subject = title ?? `the schedule ${JSON.stringify(name)} of ${stream}`;
      await warnOf(source, subject, timer, () => find(name)).catch(() => {});
    }
  }
}

async function warnOf(
  { nodes, runtime }: StreamSource,
  subject: string,
  schedule: Schedule,
  findPending: () => Promise<PendingTimer<unknown> | undefined>,
): Promise<void> {
  const known = warned.get(nodes) ?? new Set<string>();
  warned.set(nodes, known);
  const isNew = (doubt: string): boolean => known.size < maxWarnings && !known.has(`${subject} ${doubt}`);
  const warn = (doubt: string, more: string): void => {
    if (!isNew(doubt)) return;
    known.add(`${subject} ${doubt}`);
    warnUser({ nodes, runtime }, `${subject} ${doubt}${more}`);
  };

  const { cron, timeZone = 'UTC' } = schedule;
  const now = runtime.now();
  if (cron !== undefined)
    for (const doubt of [patternDoubt(cron), zoneDoubt(timeZone)])
      if (doubt && isNew(doubt)) warn(doubt, await nextRunsOf(cron, timeZone, now).catch(() => ''));

  if (schedule.at === undefined) return;
  const at = new Date(plainTime(schedule.at)).getTime();
  if (cron !== undefined && at < now - recentMs)
    return warn(
      'has an `at` in the past.',
      ' That is the time of the first run, and not a start date. A new schedule runs at once, and an existing one ignores it. ' +
        "Leave it out to begin with the pattern's next match.",
    );
  const ignored = 'exists already, so its new `at` is ignored.';
  const pending = isNew(ignored) ? await findPending() : undefined;
  if (pending && !hasBegunAt(pending, at))
    warn(ignored, ` Its next run stays at ${textOf(pending.at)}. To move that, end the schedule and set it again.`);
}

/** Whether the schedule's times agree with a first run at this time. */
function hasBegunAt({ at: next, lastAt, everyMs }: PendingTimer<unknown>, at: number): boolean {
  if (+next === at) return true;
  if (lastAt === undefined || +lastAt < at) return false;
  return everyMs === undefined || (+next - at) % everyMs === 0;
}

/** AWS requires a `?` for one of its two kinds of days. In a pattern that begins with the seconds, those are the hour and the month. */
function patternDoubt(cron: string): string | undefined {
  const fields = cron.trim().split(/\s+/);
  if (fields.length !== 6 || (fields[2] !== '?' && fields[4] !== '?')) return undefined;
  return (
    `has the pattern "${cron}", which looks like one of AWS, with the year last. Here the first of six fields is the seconds. ` +
    'Leave out the year, and count weekdays from Sunday as 0.'
  );
}

/** An abbreviation may stand for another country's zone, as BST does for Bangladesh, or for one without summer time, as EST does. */
function zoneDoubt(timeZone: string): string | undefined {
  if (!/^[a-z]{2}t$/i.test(timeZone) || /^(GMT|UCT|[CEMW]ET)$/i.test(timeZone)) return undefined;
  const meant = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  return `has the ambiguous time zone "${timeZone}", which is taken for ${meant}. Use a name such as "Europe/London".`;
}

/** Few programs ever get here, so the others need not load the parser. */
async function nextRunsOf(cron: string, timezone: string, now: number): Promise<string> {
  const { Cron } = await import('croner');
  const runs = new Cron(cron, { timezone, fixedTimeRule: 'no-wildcard' }).nextRuns(3, new Date(now));
  return ` By its pattern, the next runs are at ${runs.map(textOf).join(', ')}.`;
}

function isSchedule(timer: unknown): timer is Schedule {
  const { cron, everyMs } = asRecord(timer);
  return (cron ?? everyMs) !== undefined;
}
