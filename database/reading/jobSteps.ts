/**
 * Finds a job's stream of steps, and tells it from a job's record with the same kind of name (R157). Pure.
 *
 * A program can add a job as `jobs/QUEUE/steps/X` by writing that name by hand. So the first message decides what such a stream is.
 * From then on the metadata tells: a record has its own, and the record of a job with steps says `hasSteps`.
 */
import { objectIn } from '../../protocol/formats/json.ts';
import type { ClaimRequest } from '../schema/groupRequests.ts';
import { queueNameOf, recordOfSteps } from '../schema/jobNames.ts';
import type { Group } from '../table/groups/group.ts';
import { asJob, type JobRow, queueNamed, type Table } from './jobState.ts';

/** The job whose steps an existing stream with this name holds. */
export function ownerOfSteps(table: Table, name: string): JobRow | undefined {
  const recordName = recordOfSteps(name);
  if (recordName === undefined) return undefined;
  const record = asJob(table.named(recordName));
  if (!record?.job.hasSteps) return undefined;
  const row = table.named(name);
  return row && !row.job ? record : undefined;
}

export const holdsSteps = (table: Table, name: string): boolean => ownerOfSteps(table, name) !== undefined;

/** Whether a name below `steps/` is not free for a job. It is free in a queue that has never had a worker with steps. */
export function isReservedForSteps(table: Table, name: string): boolean {
  const usesSteps = queueNamed(table, queueNameOf(name))?.row.queue?.usesSteps;
  return usesSteps ? !table.named(name)?.job : holdsSteps(table, name);
}

const entryKinds = ['step', 'wait', 'call', 'event', 'child'];

/** Whether a stream that begins with this message holds steps. A job has a `value`. */
export function isStepEntry(message: Buffer): boolean {
  const fields = objectIn(message);
  return !('value' in fields) && entryKinds.some((kind) => kind in fields);
}

/** An event has no other members, so that no reader can take it for a step or for a child's outcome. */
export function isEvent(message: Buffer): boolean {
  const { event, id = '', data: _, ...others } = objectIn(message);
  return typeof event === 'string' && typeof id === 'string' && Object.keys(others).length === 0;
}

/** A worker that does not know steps would repeat the stored ones, so it gets no job while any open job has some (R162). */
export const isClosedToWorkersWithoutSteps = ({ jobs }: Pick<Table, 'jobs'>, { row }: Group): boolean =>
  row.queue !== undefined && jobs.hasAnyWithSteps(row.name);

export const isShutOut = (table: Pick<Table, 'jobs'>, group: Group, claim: Pick<ClaimRequest, 'knowsSteps'>): boolean =>
  !claim.knowsSteps && isClosedToWorkersWithoutSteps(table, group);
