/** Suspends queues while a restore writes their streams, and releases them afterwards (R93). */

import type { PutQueueRequest } from '../../database/schema/jobRequests.ts';
import type { Exchange } from '../exchange.ts';
import { errorFor } from '../groups/calls.ts';
import { noRoomForQueue } from '../groups/queueRoom.ts';
import type { WriteOptions } from '../request/writes.ts';
import { commit, type WriteNeeds } from '../streams/calls.ts';

/** Each queue takes a write of its own, because the leader checks the limit on groups against the table before a write. */
export async function putQueues(
  edge: WriteNeeds,
  ctx: Exchange,
  requests: readonly PutQueueRequest[],
  options: WriteOptions,
): Promise<void> {
  for (const request of requests) {
    const { head } = await commit(edge, ctx, [{ head: request, messages: [] }], options);
    if (head?.kind === 'refused' && head.reason === 'tooManyGroups') throw noRoomForQueue(edge, request.name);
    if (head?.kind === 'refused') throw errorFor(head, request.name);
  }
}
