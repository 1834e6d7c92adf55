/** How many groups a cluster holds, and so how many queues. A queue takes one group, and a second once the library's workers run it. */

import { formatOfManyGroups } from '../../../protocol/formats/logFormats.ts';
import { groupLimits } from '../../schema/groupRows.ts';

export interface Room {
  readonly groups: number;
  /** A producer can create a queue only while there are fewer groups than this. The rest is kept for those who run workers. */
  readonly forProducers: number;
}

/** Older nodes visit every group for each write. */
const capacityBeforeFormat9: Room = { groups: 256, forProducers: 256 };
/** However many queues the producers make up, 500 with workers still fit. */
const capacity: Room = { groups: groupLimits.groups, forProducers: groupLimits.groups - 2 * 500 };

export const roomIn = (format: number): Room => (format >= formatOfManyGroups ? capacity : capacityBeforeFormat9);
