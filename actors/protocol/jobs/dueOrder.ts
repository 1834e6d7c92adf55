/** The order in which delayed jobs become due, and so join their sequences. Pure. */
import type { Timer } from '../streams/timers.ts';
import { folderOf, ownTimer, prefixOf, queueNameOf } from './names.ts';
import { asOpenJob, type JobRow, type Table } from './state.ts';

/** The open job that a timer makes due, if any. */
export function jobDelayedBy(table: Table, { stream, name }: Timer): JobRow | undefined {
  const row = table.jobs.isEmpty ? undefined : table.get(stream);
  if (row?.job) return name === ownTimer ? asOpenJob(row) : undefined;
  const queue = row && folderOf(row.name) === 'sequences' ? queueNameOf(row.name) : undefined;
  const record = queue === undefined ? undefined : asOpenJob(table.named(prefixOf(queue) + name));
  return record?.job.line === stream ? record : undefined;
}

/** One append has set both timers for the same time. The table has such timers in the order of their names. */
export const areTied = (a: Timer, b: Timer | undefined): boolean => a.dueAt === b?.dueAt && a.setAt === b.setAt;

/** Sorts timers as they fire. Those of jobs that are tied go in the order in which the jobs were added. */
export function inDueOrder(table: Table, timers: readonly Timer[]): Timer[] {
  const addedAt = (timer: Timer): number => jobDelayedBy(table, timer)?.id ?? 0;
  return timers.toSorted((a, b) => a.dueAt - b.dueAt || a.setAt - b.setAt || addedAt(a) - addedAt(b));
}
