/** The order in which delayed jobs become due, and so join their sequences. Pure. */

import { asOpenJob, type JobRow, type Table } from '../../reading/jobState.ts';
import { folderOf, ownTimer, prefixOf, queueNameOf } from '../../schema/jobNames.ts';
import type { StreamRow } from '../../schema/rows.ts';
import type { Timer } from '../../schema/timers.ts';

/** The record of the job that a timer is named after, if any. It has no metadata yet if its queue is new (R93). */
export function recordDelayedBy(table: Table, { stream, name }: Timer): StreamRow | undefined {
  const row = table.get(stream);
  const queue = row && queueNameOf(row.name);
  if (!row || queue === undefined) return undefined;
  const folder = folderOf(row.name);
  if (folder === 'sequences') return table.named(prefixOf(queue) + name);
  return !folder && name === ownTimer ? row : undefined;
}

/** The open job that a timer makes due, if any. */
export function jobDelayedBy(table: Table, timer: Timer): JobRow | undefined {
  const record = asOpenJob(recordDelayedBy(table, timer));
  return record && (record.id === timer.stream || record.job.line === timer.stream) ? record : undefined;
}

type Times = Pick<Timer, 'dueAt' | 'setAt'>;

/** One append has set both timers for the same time. The table has such timers in the order of their names. */
export const areTied = (a: Times, b: Times | undefined): boolean => a.dueAt === b?.dueAt && a.setAt === b.setAt;

/** Sorts timers as they fire. Those of jobs that are tied go in the order in which the jobs were added. */
export function inDueOrder(table: Table, timers: readonly Timer[]): Timer[] {
  const addedAt = (timer: Timer): number => recordDelayedBy(table, timer)?.id ?? 0;
  return timers.toSorted((a, b) => a.dueAt - b.dueAt || a.setAt - b.setAt || addedAt(a) - addedAt(b));
}
