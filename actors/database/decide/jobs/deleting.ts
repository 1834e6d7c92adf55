/**
 * Finds the requests that would add to a queue that is being deleted, or bring back a part of a deleted job (R126).
 *
 * The leader refuses an addition with `queueNotReady`, which earlier releases can decode. The node that answers turns that into
 * `QUEUE_DELETING`.
 */
import { deletingQueueOf, isLinked } from '../../reading/jobState.ts';
import { folderOf, queueNameOf, siblingOf } from '../../schema/jobNames.ts';
import type { StreamRequest } from '../../schema/requests.ts';
import type { Step } from '../../schema/steps.ts';
import type { StreamTable } from '../../table/table.ts';

/** An append that only removes timers, or only finishes its stream, adds nothing. */
export function addsToDeletingQueue(table: StreamTable, { head, messages }: Step<StreamRequest>): boolean {
  if ((head.kind !== 'append' && head.kind !== 'create') || !deletingQueueOf(table, head.name)) return false;
  return head.kind === 'create' || messages.length > 0 || !!head.timers?.some(({ value }) => value !== null);
}

/**
 * A deleted queue leaves no trace, so this goes by the shape of the write: the library reports progress with both cleanup limits, and
 * its worker has a group. While a queue is not linked, a record may be missing for other reasons.
 */
export function isProgressOfDeletedJob(table: StreamTable, { head }: Step<StreamRequest>): boolean {
  if (head.kind !== 'append' || !head.finish || head.ifMissing?.keep) return false;
  if (head.finish.keepSeconds === null || head.finish.keepStreams === null) return false;
  const queue = queueNameOf(head.name);
  if (queue === undefined || folderOf(head.name) !== 'progress') return false;
  const group = table.groups.named(queue);
  return (!group || isLinked(group)) && !table.named(siblingOf(head.name)) && !table.named(head.name);
}
