/** The leader writes a dead letter a moment after the last failure (R90). Calls wait for that, so that clients do not see the gap. */
import type { StreamsFacade } from '../../actors/facade.ts';
import type { GroupId } from '../../actors/protocol/groups/rows.ts';
import type { StreamId } from '../../actors/protocol/streams/rows.ts';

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
