/**
 * How many groups a cluster holds, and so how many queues. A queue takes one group, and a second if its workers have `onDead`. A workflow
 * takes two.
 */

import { groupLimits } from '../../schema/groupRows.ts';

/** However many queues the producers make up, this many groups remain for those who run workers. */
const reservedGroups = 1_500;

export const room = {
  groups: groupLimits.groups,
  /** A producer can create a queue only while there are fewer groups than this. */
  forProducers: groupLimits.groups - reservedGroups,
  /** The groups that one queue is counted with, where a message says how many queues fit. */
  groupsPerQueue: 2,
} as const;
