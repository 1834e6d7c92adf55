/**
 * What a queue's `onDead` still needs (R91). Pure.
 *
 * Its workers share the group `QUEUE.died`, which reads `dead/QUEUE`. A call that fails, or must wait for a replay, is *set aside*: it
 * becomes a dead letter of that group, and the leader replays that later (../decide/jobs/repeats.ts).
 */

import { deathsGroupOf, queueNameOf } from '../schema/jobNames.ts';
import type { StreamRow } from '../schema/rows.ts';
import type { Group } from '../table/groups/group.ts';
import { isDeathsGroup } from '../table/groups/shortlists.ts';
import { countOpenLetters } from './groupState.ts';
import type { Table } from './jobState.ts';

export function findDeathsGroup({ groups }: Pick<Table, 'groups'>, queue: string): Group | undefined {
  const group = groups.named(deathsGroupOf(queue));
  return group && isDeathsGroup(group.row) ? group : undefined;
}

/** Whether the queue has `onDead`, and that has not reached the letter with this count. */
export function awaitsOnDead(table: Table, queue: string, count: number): boolean {
  const group = findDeathsGroup(table, queue);
  const dead = group && table.named(group.row.streams);
  return !!dead && group.positionIn(dead.id).count < count;
}

/**
 * Whether this is the record of a job whose replay has succeeded, and `onDead` may still have to learn that from it. The table does not
 * know which calls are set aside, so any of them keeps all such records.
 */
export function isNeededForOnDead(table: Table, { name, job }: StreamRow): boolean {
  if (job?.state !== 'done' || !job.letter) return false;
  const queue = queueNameOf(name) as string;
  const group = findDeathsGroup(table, queue);
  if (!group) return false;
  return awaitsOnDead(table, queue, job.letter.count) || countOpenLetters(table, group) + group.letters.replaying > 0;
}
