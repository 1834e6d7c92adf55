/**
 * Refuses a new `cron` schedule whose `at` is in the past. Its author means a start date, but it would run at once. The nodes accept
 * it, because a restore sets an overdue schedule in that way. Only the full client has this.
 */

import { LogError } from '../common/errors.ts';
import type { Append, CallOptions } from '../types.ts';
import { plainTime } from '../values/times.ts';
import { isMissing, lacksRight, type StreamSource } from './calls.ts';
import { listings } from './listings.ts';

/** `at: new Date()` asks for a run at once, and is a little in the past by the time that we look at it. */
const recentMs = 60_000;

/** Returns undefined unless it must ask a node, so that other writes keep their place in the order. */
export function checkFirstRuns(
  source: StreamSource,
  appends: readonly Append[],
  options: CallOptions,
): Promise<unknown> | undefined {
  let checks: Promise<void>[] | undefined;
  for (const { stream, timers } of appends)
    for (const name in timers) {
      const { cron, at } = { cron: undefined, at: undefined, ...timers[name] };
      if (cron === undefined || at === undefined || !(+new Date(plainTime(at)) < source.runtime.now() - recentMs))
        continue;
      checks ??= [];
      checks.push(requireSchedule(source, stream, name, cron, options));
    }
  return checks && Promise.all(checks);
}

/** A program may set the same schedule at each start, long after its first run. */
async function requireSchedule(
  source: StreamSource,
  stream: string,
  name: string,
  cron: string,
  { signal, timeoutMs = source.timeoutMs }: CallOptions,
): Promise<void> {
  const pending = await listings
    .listTimers(source, stream, { timeoutMs, ...(signal && { signal }) })
    .catch((error) => (isMissing(error) || lacksRight(error) ? [] : Promise.reject(error)));
  if (pending.some((timer) => timer.name === name && timer.cron === cron)) return;
  throw new LogError(
    'PARAMETER_INVALID',
    "a new schedule would run at once, because its `at` is in the past. That is the time of the first run, and not a start date. Leave it out to begin with the pattern's next match",
    { outcome: 'not_done' },
  );
}
