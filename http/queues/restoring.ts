/**
 * Suspends queues while a restore writes their streams, and releases them afterwards (R93).
 *
 * The current command asks for both with `queues` in `POST /v1/restore`. The command of 0.10.0 knows no queues, but it creates
 * each group with the settings in the backup, and ends with a `resume`. So a backup's listing marks each queue as `restoring`,
 * and those two calls do the rest.
 */

import type { PutGroupRequest } from '../../actors/database/schema/groupRequests.ts';
import { isBeingDeleted } from '../../actors/database/schema/jobMetadata.ts';
import { legacyDeadGroupName, prefixOf, queueNamePattern } from '../../actors/database/schema/jobNames.ts';
import type { PutQueueRequest } from '../../actors/database/schema/jobRequests.ts';
import type { StreamsView } from '../../actors/facade.ts';
import { formatOfJobs } from '../../actors/protocol/formats/logFormats.ts';
import type { QueueInBackup } from '../api/groupSettings.ts';
import { orThrow } from '../errors.ts';
import type { Exchange } from '../exchange.ts';
import { errorFor } from '../groups/calls.ts';
import { noRoomForQueue } from '../groups/queueRoom.ts';
import type { WriteOptions } from '../request/writes.ts';
import { commit, type WriteNeeds } from '../streams/calls.ts';
import { viewAt } from '../streams/views.ts';
import { denialToWork } from './calls.ts';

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

/**
 * The suspension that the `PUT` of a group asks for, if any. An existing group is never suspended, because it may be in use. Only a
 * worker of the queue may suspend it.
 */
export async function suspensionFor(
  edge: WriteNeeds,
  ctx: Exchange,
  { name, streams }: PutGroupRequest,
  { keep_finished: keep }: QueueInBackup,
  { timeoutMs }: WriteOptions,
): Promise<PutQueueRequest | undefined> {
  if (streams !== `${prefixOf(name)}*` || !queueNamePattern.test(name)) return undefined;
  const view = orThrow(await viewAt(edge.node, { timeoutMs, linearizable: true }));
  if (view.format < formatOfJobs || view.table.groups.named(name)) return undefined;
  orThrow(denialToWork(edge, ctx, name));
  return { kind: 'putQueue', name, keep: keep ?? null, isRestoring: true };
}

/** The releases that a `resume` implies. A queue whose legacy dead group is paused is released when that is resumed. */
export function releasesFor(edge: WriteNeeds, ctx: Exchange, { table: { groups } }: StreamsView): PutQueueRequest[] {
  return groups.all
    .filter(({ row }) => row.queue?.phase === 'suspended' && !groups.named(legacyDeadGroupName(row.name))?.row.isPaused)
    .filter(({ row }) => !isBeingDeleted(row.queue) && !denialToWork(edge, ctx, row.name))
    .map(({ row }) => ({ kind: 'putQueue', name: row.name, keep: null, isRestoring: false }));
}
