/** The leader writes a dead letter a moment after the last failure (R90). Calls wait for that, so that clients do not see the gap. */
import type { NodeFacade, StreamsFacade } from '../../actors/facade.ts';
import type { Group } from '../../actors/protocol/groups/group.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import type { StreamId } from '../../actors/protocol/streams/rows.ts';
import { HttpError } from '../answer/errors.ts';

/** On a full disk, the leader's chores can take any time. */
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

/** Waits for the dead letters of these streams. */
export function waitForLetters(
  streams: StreamsFacade,
  group: GroupId,
  dying: Iterable<StreamId>,
  timeoutMs: number,
): Promise<void> | undefined {
  let left = [...dying];
  return waitForChore(streams, timeoutMs, () => {
    const view = streams.view();
    const now = view.kind === 'view' ? view.table.groups.get(group)?.dying : undefined;
    left = left.filter((stream) => now?.has(stream));
    return left.length === 0;
  });
}

/** A call on all dead letters waits for those of the deaths so far, for as long as the leader keeps writing them. */
export async function waitForAllLetters(streams: StreamsFacade, { row, dying }: Group): Promise<void> {
  let left = [...dying];
  for (let before = Number.POSITIVE_INFINITY; left.length > 0 && left.length < before; ) {
    before = left.length;
    await waitForLetters(streams, row.id, left, maxWaitMs);
    left = left.filter((stream) => dying.has(stream));
  }
}

/** Such a call is incomplete if full disks keep the leader from writing some letters. */
export function unwrittenLettersError(node: NodeFacade, { dying }: Pick<Group, 'dying'>): HttpError | undefined {
  if (dying.size === 0 || node.writeRefusal()?.code !== 'DISK_FULL') return undefined;
  const detail = `${dying.size} more dead letters are waiting for room, so repeat this call once there is some`;
  return new HttpError('DISK_FULL', detail, undefined, { outcome: 'unknown' });
}
