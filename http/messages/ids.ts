/**
 * Id arithmetic for readers. Ids are consecutive, except for gaps where messages were trimmed or lost (PROTOCOL R42).
 *
 * A reader that resumes at a gap gets MESSAGE_GONE with the id to continue at. A list that starts before a gap shows the gap by its
 * ids. Every restore leaves a gap, so that one stops only the readers inside it, who have read messages that the backup lacked.
 */
import type { NodeFacade } from '../../actors/facade.ts';
import { HttpError } from '../../api/errors.ts';

type Node = Pick<NodeFacade, 'idsAfter'>;

/** Returns MESSAGE_GONE if a reader cannot continue after this id. */
export const gapAfter = (node: Node, afterId: number): HttpError | null =>
  node.idsAfter(afterId).missing && gapAt(node, afterId + 1);

/** Returns MESSAGE_GONE if this id lies in a gap, and null if its message exists or may still be written. */
export function gapAt(node: Node, id: number): HttpError | null {
  const { first, missing } = node.idsAfter(id - 1);
  if (first === id) return null;
  const which = first === id + 1 ? `message ${id}` : `messages ${id} to ${first - 1}`;
  const why =
    missing === 'trimmed'
      ? 'can no longer be read: the log was trimmed'
      : 'cannot be read: anything acknowledged there was lost in a rescue or a restore';
  return new HttpError('MESSAGE_GONE', `${which} ${why}`, { first_id: first, last_id: newestUpTo(node, id - 1) });
}

/** Returns the highest message id that is at most `id`, or 0 if there is none. */
export function newestUpTo(node: Node, id: number): number {
  for (let found = 0; ;) {
    const { first, last } = node.idsAfter(found);
    if (first > id) return found;
    if (last >= id) return id;
    found = last;
  }
}

/** Returns the id of the `count`th message after `afterId`, skipping gaps. */
export function idAhead(node: Node, afterId: number, count: number): number {
  for (let [at, left] = [afterId, count]; ;) {
    const { first, last } = node.idsAfter(at);
    if (last === Number.MAX_SAFE_INTEGER || last - first + 1 >= left) return first - 1 + left;
    left -= last - first + 1;
    at = last;
  }
}

/** Returns the id to read after in order to get the last `count` messages. */
export function idBeforeLast(node: Node, lastId: number, count: number): number {
  let there = 0;
  for (let at = 0; at < lastId;) {
    const { first, last } = node.idsAfter(at);
    there += Math.max(0, Math.min(last, lastId) - first + 1);
    at = last;
  }
  const at = there === 0 ? lastId : idAhead(node, 0, Math.max(0, there - count));
  return node.idsAfter(at).first - 1; // Skip a gap that starts here: the reader did not ask for those messages.
}
