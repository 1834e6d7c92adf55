/**
 * Finds the requests that would add to a queue that is being deleted, or bring back a part of a deleted job (R126).
 *
 * The leader refuses an addition with `queueNotReady`. The node that answers turns that into `QUEUE_DELETING`.
 */
import { deletingQueueOf, isLinked, queueOf } from '../../reading/jobState.ts';
import { folderOf, siblingOf } from '../../schema/jobNames.ts';
import type { StreamRequest } from '../../schema/requests.ts';
import type { Step } from '../../schema/steps.ts';
import type { StreamTable } from '../../table/table.ts';

/** An append that only removes timers, or only finishes its stream, adds nothing. */
export function addsToDeletingQueue(table: StreamTable, { head, messages }: Step<StreamRequest>): boolean {
  if ((head.kind !== 'append' && head.kind !== 'create') || !deletingQueueOf(table, head.name)) return false;
  return head.kind === 'create' || messages.length > 0 || !!head.timers?.some(({ value }) => value !== null);
}

/**
 * The library reports progress with both cleanup limits. Outside a queue, such a name is an ordinary one, also if the queue has been
 * deleted. While a queue is not linked, a record may be missing for other reasons.
 */
export function isProgressOfDeletedJob(table: StreamTable, { head }: Step<StreamRequest>): boolean {
  if (head.kind !== 'append' || !head.finish || head.ifMissing?.keep) return false;
  if (head.finish.keepSeconds === null || head.finish.keepStreams === null) return false;
  const group = folderOf(head.name) === 'progress' ? queueOf(table, head.name) : undefined;
  return !!group && isLinked(group) && !table.named(siblingOf(head.name)) && !table.named(head.name);
}
