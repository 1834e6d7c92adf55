/**
 * Up to release 0.13.0, the library gave each queue a second group, `QUEUE.dead`, so the backups of those releases hold it.
 *
 * A restore brings it back with its position, which tells the leader's sweep which deaths have been recorded. The leader deletes it once
 * the queue is in service. So a repeated restore may find it missing.
 */

import type { ListedGroup } from '../../../api/groupStatus.ts';
import type { GroupSummary } from '../../../client/node.ts';
import { deadLettersOf } from '../../../database/schema/groupRows.ts';
import { hasCompanionSettings, legacyDeadGroupName } from '../../../database/schema/jobNames.ts';

export type GroupSettings = Pick<GroupSummary, 'group' | 'streams' | 'tries' | 'max_backoff_ms'>;

/** With other settings than the library's, a group of that name is an ordinary one. */
export const isDeadGroupOf = (queue: string, { group, streams, tries, max_backoff_ms }: GroupSettings): boolean =>
  group === legacyDeadGroupName(queue) &&
  streams === deadLettersOf(queue) &&
  hasCompanionSettings({ tries, maxBackoffMs: max_backoff_ms });

/** A pause of that group stopped its queue, so a restore pauses the queue itself. */
export function withPausesOfDeadGroups(groups: readonly ListedGroup[]): ListedGroup[] {
  const isStopped = (queue: string): boolean => groups.some((other) => other.paused && isDeadGroupOf(queue, other));
  return groups.map((group) => (isStopped(group.group) ? { ...group, paused: true } : group));
}
