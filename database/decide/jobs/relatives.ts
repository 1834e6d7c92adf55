/**
 * What the end or the replay of a job means for its parent and its children. The leader logs that in the same batch. It looks at every
 * operation that it logs, so no way of ending a job can bypass this.
 *
 * - The parent gets the child's outcome as an entry in its steps (R164).
 * - A cancelled parent may have more children than a batch can cancel, and its row may be deleted before they are. So one of them is
 *   flagged as an *orphan*, and stands for all. When that ends, the flag passes to the next (R165). orphans.ts cancels them.
 */

import {
  briefOutcome,
  childReport,
  maxReportedBytes,
  maxReportedBytesInWrite,
  oversizedOutcome,
  type ReportedState,
  reportedStateOf,
} from '../../reading/children.ts';
import { outcomeStateOf } from '../../reading/jobMessages.ts';
import { asJob, asOpenJob, deletingQueueOf, type JobRow } from '../../reading/jobState.ts';
import { hasTies, isOpen } from '../../schema/jobMetadata.ts';
import { siblingOf } from '../../schema/jobNames.ts';
import { maxJobsInStep } from '../../schema/jobRequests.ts';
import type { Operation } from '../../schema/operations.ts';
import { keptAppend } from '../../schema/requests.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';
import { stepLimits } from '../../schema/stepEntries.ts';
import type { Step } from '../../schema/steps.ts';
import type { StreamTable } from '../../table/table.ts';
import { appendIn, type Journal } from '../streams/journal.ts';
import { logWithFollowUps } from './followUps.ts';
import { noCleanup } from './lifecycle.ts';

/** A job that may have a parent or children has ended, or is being replayed. */
export interface Transition {
  /** The job's row from before. */
  readonly record: JobRow;
  readonly state: ReportedState;
  /** The message that has ended it. */
  readonly outcome?: Buffer | undefined;
}

/** Call this before an operation is applied. To delete an open job is to cancel it. */
export function transitionIn(table: StreamTable, { head, messages }: Step<Operation>): Transition | undefined {
  if (head.kind === 'delete') {
    const record = table.streams.plainJob(head.id) ? undefined : asOpenJob(table.get(head.id));
    return record && hasTies(record.job) ? { record, state: 'cancelled' } : undefined;
  }
  if ((head.kind !== 'append' && head.kind !== 'mark') || !hasTies(head.job)) return undefined;
  const record = asJob(table.get(head.id));
  const state = reportedStateOf(head.job);
  return record && reportedStateOf(record.job) !== state ? { record, state, outcome: messages.at(-1) } : undefined;
}

export function transitionsIn(table: StreamTable, steps: readonly Step<Operation>[]): Transition[] {
  const transitions: Transition[] = [];
  for (const step of steps) {
    const transition = transitionIn(table, step);
    if (transition) transitions.push(transition);
  }
  return transitions;
}

/** Call this with the transitions of one write and its follow-ups, after all of those have been applied. It ends no job. */
export function tellRelatives(journal: Journal, transitions: readonly Transition[]): void {
  const cancelledParents = new Set<StreamId>();
  const childrenByParent = new Map<StreamId, Transition[]>();
  for (const transition of transitions) {
    const { id, job } = transition.record;
    if (transition.state === 'cancelled' && job.hasSteps && isOpen(job)) cancelledParents.add(id);
    if (job.parent === undefined) continue;
    if (job.isOrphan) cancelledParents.add(job.parent);
    const siblings = childrenByParent.get(job.parent);
    if (siblings) siblings.push(transition);
    else childrenByParent.set(job.parent, [transition]);
  }
  for (const id of cancelledParents) flagOrphan(journal, id);
  let roomBytes = maxReportedBytesInWrite;
  for (const [id, children] of childrenByParent) {
    const steps = stepsAwaitingReports(journal.table, id);
    if (steps) roomBytes -= report(journal, steps, children, Math.min(roomBytes, stepLimits.bytes - steps.bytes));
  }
}

/** Flags one of the open children that are not detached from a cancelled parent, if any is left. */
function flagOrphan(journal: Journal, parent: StreamId): void {
  const child = asOpenJob(journal.table.get(journal.table.jobs.firstChildOf(parent) ?? 0));
  if (child && !child.job.isOrphan) journal.log({ kind: 'mark', id: child.id, job: { ...child.job, isOrphan: true } });
}

/** A dead parent still gets reports, because it may be replayed. A restored one may have no metadata yet. */
function stepsAwaitingReports(table: StreamTable, id: StreamId): StreamRow | undefined {
  const parent = table.get(id);
  if (!parent || parent.isDeleted || deletingQueueOf(table, parent.name)) return undefined;
  if (parent.job?.state === 'done' || parent.job?.state === 'cancelled') return undefined;
  const steps = table.named(siblingOf(parent.name, 'steps'));
  return steps?.job ? undefined : steps;
}

/** Returns how much of `roomBytes` the results of the children have taken. */
function report(journal: Journal, steps: StreamRow, children: readonly Transition[], roomBytes: number): number {
  let usedBytes = 0;
  const reports = children.map(({ record, state, outcome }) => {
    if (state !== 'done' || !outcome || outcomeStateOf(outcome) !== 'done')
      return childReport(record.name, briefOutcome(state, outcome));
    if (outcome.length > Math.min(roomBytes - usedBytes, maxReportedBytes))
      return childReport(record.name, oversizedOutcome(outcome.length));
    usedBytes += outcome.length;
    return childReport(record.name, outcome);
  });
  for (let from = 0; from < reports.length; from += maxJobsInStep)
    appendReports(journal, steps, reports.slice(from, from + maxJobsInStep));
  return usedBytes;
}

/** No limit refuses this append. Its follow-up wakes the parent. */
function appendReports(journal: Journal, steps: StreamRow, messages: readonly Buffer[]): void {
  const { table, moment, limits } = journal;
  const request = keptAppend(steps.name, { ifMissing: null, finish: noCleanup });
  const head = appendIn({ table, moment, limits: { ...limits, keptBytes: Infinity } }, request, messages);
  if (head) logWithFollowUps(journal, [{ head, messages }]);
}
