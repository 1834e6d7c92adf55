/** Nodes before 0.14.0 accepted ambiguous patterns and zones, and such schedules go on firing. */
import { hasYearLast, isAmbiguousZone } from '../../../database/decide/streams/schedules.ts';
import type { Timing } from '../../shared/streamCalls.ts';

/** Returns a spelling of the same times that a node accepts from a restore. */
export function repairSchedule(timing: Timing): Timing {
  const { cron, time_zone: timeZone } = timing;
  return {
    ...timing,
    ...(cron && hasYearLast(cron) && { cron: cron.replaceAll('?', '*') }),
    ...(timeZone &&
      isAmbiguousZone(timeZone) && { time_zone: Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone }),
  };
}
