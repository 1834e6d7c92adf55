/**
 * The background task that cancels the children of cancelled parents (R165).
 *
 * It finds them through the flags that relatives.ts sets. Those are in the table, so a new leader goes on where the last has stopped.
 */

import type { Task } from '../../../protocol/task.ts';
import { asOpenJob, isActive, type JobRow, queueOf, type Table } from '../../reading/jobState.ts';
import { jobsInStep } from '../../schema/jobRequests.ts';
import type { StreamId } from '../../schema/rows.ts';
import type { BackgroundTaskPorts, Journal } from '../streams/journal.ts';
import { JobLifecycle } from './lifecycle.ts';

/** How long the task rests if no orphan can be cancelled yet. */
const restMs = 250;

/** Looks at each orphan once, with one batch for each page of them. */
export function* cancelOrphans({ committed, sizes, write, pause }: BackgroundTaskPorts): Task {
  let hasCancelled = false;
  let page = committed.jobs.orphansAfter(undefined, jobsInStep(sizes));
  while (page.length > 0) {
    const ids = page.map(({ record }) => record).filter((id) => cancellable(committed, id));
    if (ids.length > 0) yield* write((journal) => cancelAll(journal, ids));
    hasCancelled ||= ids.length > 0;
    yield* pause(0);
    page = committed.jobs.orphansAfter(page.at(-1), jobsInStep(sizes));
  }
  if (!hasCancelled) yield* pause(restMs);
}

/** A dying job is about to end by itself. One in a queue that is not active has to wait for that. */
function cancellable(table: Table, id: StreamId): JobRow | undefined {
  const record = asOpenJob(table.get(id));
  return record && record.job.state !== 'dying' && isActive(queueOf(table, record.name)) ? record : undefined;
}

function cancelAll(journal: Journal, ids: readonly StreamId[]): void {
  for (const id of ids) {
    const record = cancellable(journal.table, id);
    const group = record && queueOf(journal.table, record.name);
    if (record && group) new JobLifecycle(journal, group).cancel(record);
  }
}
