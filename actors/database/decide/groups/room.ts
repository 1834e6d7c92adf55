/**
 * How many groups a cluster holds, and so how many queues. A queue takes one group, a second once the library's workers run it, and a
 * third if they have `onDead`. A workflow takes two.
 */

import { formatOfManyGroups, formatOfThreeGroupsPerQueue } from '../../../protocol/formats/logFormats.ts';
import { groupLimits } from '../../schema/groupRows.ts';

export interface Room {
  readonly groups: number;
  /** A producer can create a queue only while there are fewer groups than this. The rest is kept for those who run workers. */
  readonly forProducers: number;
  /** The groups that one queue is counted with, where a message says how many queues fit. */
  readonly groupsPerQueue: number;
}

/** However many queues the producers make up, this many with workers still fit. */
const reservedQueues = 500;
const withReserve = (groups: number, groupsPerQueue: number): Room => ({
  groups,
  forProducers: groups - groupsPerQueue * reservedQueues,
  groupsPerQueue,
});

/** Older nodes visit every group for each write. */
const capacityBeforeFormat9: Room = { groups: 256, forProducers: 256, groupsPerQueue: 2 };
const capacityInFormat9 = withReserve(2_400, 2);
const capacity = withReserve(groupLimits.groups, 3);

export function roomIn(format: number): Room {
  if (format >= formatOfThreeGroupsPerQueue) return capacity;
  return format >= formatOfManyGroups ? capacityInFormat9 : capacityBeforeFormat9;
}
