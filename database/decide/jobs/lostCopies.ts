/**
 * Cancels the open jobs of a sequence or schedule whose messages a client has deleted or truncated (R89).
 *
 * A sweep can cancel any number of them, but it reads the whole queue, and no job starts meanwhile. A program that removes one sequence
 * after another would stop its queue. So the write itself cancels them if they fit in its batch.
 */
import { asOpenJob, isActive, type Table } from '../../reading/jobState.ts';
import { finishOf } from '../../schema/finish.ts';
import { folderOf, isOrderedFolder, prefixOf } from '../../schema/jobNames.ts';
import type { StreamRequest } from '../../schema/requests.ts';
import type { StreamId, StreamRow } from '../../schema/rows.ts';
import { timersOf } from '../../schema/timers.ts';
import type { Group } from '../../table/groups/group.ts';
import type { StreamTable } from '../../table/table.ts';
import type { Journal } from '../streams/journal.ts';
import { sweepAgain } from './declaring.ts';
import { JobLifecycle } from './lifecycle.ts';

/** Whether a write that begins with this request may cancel as many jobs as one step of a call on many jobs. */
export const removesCopies = (request: StreamRequest | undefined): boolean =>
  (request?.kind === 'delete' || request?.kind === 'truncate') && isOrderedFolder(folderOf(request.name));

/** Whether this is an open job whose sequence or schedule has been deleted, or truncated past its copy. */
export function hasLostItsCopy(table: Table, row: StreamRow): boolean {
  const { line: id, copy, letter } = row.job ?? {};
  // A large delayed job still has to join its sequence, and creates that again.
  if (!id || letter || table.timers.hasAny(row.id) || (!copy && !finishOf(row))) return false;
  const stream = table.get(id);
  return !stream || stream.isDeleted || (copy !== undefined && copy.count <= stream.cut.count);
}

/** The records of the jobs that wait in this stream, or undefined if there may be more than `max`. */
function findRecords(table: StreamTable, group: Group, stream: StreamRow, max: number): StreamId[] | undefined {
  const handled = group.positionIn(stream.id).count;
  const timers = Iterator.from(timersOf(table.timers.all, stream.id, ''))
    .take(max + 1)
    .toArray();
  if (stream.count - handled + timers.length > max) return undefined;
  const due = Array.from({ length: stream.count - handled }, (_, i) => table.jobs.withCopy(stream.id, handled + 1 + i));
  const delayed = timers.map(({ name }) => table.named(prefixOf(group.row.name) + name)?.id);
  return [...due, ...delayed].filter((id) => id !== undefined);
}

/** Call this before the removal is applied, and its result afterwards. */
export function cancelLostCopies(
  table: StreamTable,
  group: Group,
  stream: StreamRow,
  maxJobs: number,
): (journal: Journal) => void {
  // Only the sweep can find a new place for the dead letters that are being replayed in the stream.
  const needsSweep = !isActive(group) || group.letters.countWaitingIn(stream.id) > 0;
  const records = needsSweep ? undefined : findRecords(table, group, stream, maxJobs);
  if (!records) return (journal) => sweepAgain(journal, group);
  return (journal) => {
    const lifecycle = new JobLifecycle(journal, group);
    for (const id of records) {
      const record = asOpenJob(journal.table.get(id));
      if (record && hasLostItsCopy(journal.table, record)) lifecycle.cancel(record);
    }
    lifecycle.advance(stream.id);
  };
}
