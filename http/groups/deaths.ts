/**
 * The leader writes a dead letter a moment after the last failure (R90). Calls wait for that, so that clients do not see the gap.
 *
 * The last `fail` waits for up to a second. A call that lists, replays or discards dead jobs waits for the letters of all deaths so
 * far. If none is committed within its timeout, it fails with `LOG_NOT_CAUGHT_UP`, which the library retries.
 */

import type { NodeFacade, StreamsFacade } from '../../actors/facade.ts';
import { HttpError } from '../../api/errors.ts';
import type { GroupId } from '../../database/schema/groupRows.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import type { Group } from '../../database/table/groups/group.ts';

/** On a full disk, the leader's background tasks can take arbitrarily long. */
const maxWaitMs = 1_000;

/** Waits until a commit makes the condition true, but not for longer than a second. */
export function waitForChore(
  streams: StreamsFacade,
  timeoutMs: number,
  isDone: () => boolean,
): Promise<void> | undefined {
  if (isDone()) return undefined;
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      stopWatching();
      resolve();
    };
    const timer = setTimeout(end, Math.min(timeoutMs, maxWaitMs)).unref();
    const stopWatching = streams.watch('*', () => void (isDone() && end()));
  });
}

function stillDying(streams: StreamsFacade, group: GroupId, candidates: readonly StreamId[]): StreamId[] {
  const view = streams.view();
  const dying = view.kind === 'view' ? view.table.groups.get(group)?.dying : undefined;
  return candidates.filter((stream) => dying?.has(stream));
}

/** Waits up to a second for the dead letters of these streams. It suits only a call whose response is also right without them. */
export function waitForLetters(
  streams: StreamsFacade,
  group: GroupId,
  dying: Iterable<StreamId>,
  timeoutMs: number,
): Promise<void> | undefined {
  let left = [...dying];
  return waitForChore(streams, timeoutMs, () => {
    left = stillDying(streams, group, left);
    return left.length === 0;
  });
}

/**
 * Waits for the letters of all deaths so far, because a call that goes through the letters would otherwise miss those jobs.
 * Resolves with an error if the leader has written none of them for `timeoutMs`.
 *
 * Full disks end the wait without an error, because an operator may have to list and discard the other letters to free up space.
 */
export async function waitForAllLetters(
  node: Pick<NodeFacade, 'streams' | 'writeRefusal'>,
  { row, dying }: Group,
  timeoutMs: number,
): Promise<HttpError | undefined> {
  let left = [...dying];
  let stalledMs = 0;
  while (left.length > 0) {
    if (stalledMs >= timeoutMs)
      return new HttpError('LOG_NOT_CAUGHT_UP', `${left.length} dead letters have not been committed yet`, {
        hint: 'The leader is still recording the latest deaths. Try again in a moment.',
      });
    const before = left.length;
    await waitForLetters(node.streams, row.id, left, timeoutMs - stalledMs);
    left = stillDying(node.streams, row.id, left);
    if (left.length < before) stalledMs = 0;
    else if (areDisksFull(node)) break;
    else stalledMs += maxWaitMs;
  }
  return undefined;
}

const areDisksFull = (node: Pick<NodeFacade, 'writeRefusal'>): boolean => node.writeRefusal()?.code === 'DISK_FULL';

/** A call on all dead letters is incomplete if full disks keep the leader from writing some letters. */
export function unwrittenLettersError(node: NodeFacade, { dying }: Pick<Group, 'dying'>): HttpError | undefined {
  if (dying.size === 0 || !areDisksFull(node)) return undefined;
  const detail = `${dying.size} more dead letters are waiting for room, so repeat this call once there is some`;
  return new HttpError('DISK_FULL', detail, undefined, { outcome: 'unknown' });
}
