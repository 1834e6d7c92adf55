/**
 * Wakes a job that *rests* for the back-off of one of its steps, so that its other branches go on (R160). Its worker has asked for that
 * rest with `tries: 0` and a wait of its own. An early run costs the step no try, because the time of its next one is among the steps.
 */
import { formatOfWakingRests } from '../../../protocol/formats/logFormats.ts';
import { type JobRow, jobAt, positionOf, stepsOf } from '../../reading/jobState.ts';
import { isResting, type Lease } from '../../schema/groupRows.ts';
import { withoutBackoff } from '../../table/groups/failures.ts';
import type { JobLifecycle } from './lifecycle.ts';

/** Call this when a message has reached the job's steps, and `restate` afterwards. */
export function wakeIfResting({ journal, table, group }: JobLifecycle, record: JobRow): void {
  const { format = 0, now } = journal.moment;
  const position = positionOf(group, record);
  if (isResting(position) && jobAt(table, position)?.id === record.id && format >= formatOfWakingRests)
    journal.log({ kind: 'position', position: withoutBackoff(position, now) });
}

/** Call this when a lease has ended. Its worker has seen the steps up to its own last write, but may have missed later messages. */
export function wakeIfOvertaken(lifecycle: JobLifecycle, record: JobRow, lease: Lease): void {
  const { table } = lifecycle;
  const steps = stepsOf(table, record);
  if (steps && steps.tail > lease.number && !table.jobs.recentEvents.endsWithOwnWrite(steps))
    wakeIfResting(lifecycle, record);
}
