/** Explains why the cluster has no capacity for another queue, in terms of queues. */

import { isError } from '../../actors/facade.ts';
import { HttpError, refusalOf } from '../../api/errors.ts';
import { wouldCrowd } from '../../database/decide/groups/decide.ts';
import { room } from '../../database/decide/groups/room.ts';
import { groupLimits } from '../../database/schema/groupRows.ts';
import { streamsOf } from '../../database/schema/jobNames.ts';
import { queueCountOf, remedyForQueues } from '../../diagnosis/cluster/limitUse.ts';
import type { Edge } from '../edge.ts';

/** Call this after the leader has refused the queue's group with `tooManyGroups`. */
export function noRoomForQueue({ node }: Pick<Edge, 'node'>, name: string): HttpError {
  const view = node.streams.view();
  if (isError(view)) return refusalOf(view);
  const { table } = view;
  const refusal = (reason: string, hint: string): HttpError =>
    new HttpError('GROUP_LIMIT', `the queue ${JSON.stringify(name)} cannot be created, because ${reason}`, {
      group: name,
      hint,
    });
  if (wouldCrowd(table.groups, streamsOf(name)))
    return refusal(
      `${groupLimits.groupsOnStream} consumer groups read its jobs already, which is the limit`,
      'Delete one of them. To see them: distributed-log groups',
    );
  // A full cluster's count of queues would mislead: it lacks those whose workers are starting, and most need no second group.
  const reason =
    table.groups.size < room.groups
      ? `the cluster has ${queueCountOf(table)} queues, and keeps the rest of its room for queues whose worker starts first`
      : `the cluster is full. It is made for ${room.groups / room.groupsPerQueue} queues with workers, or fewer beside workflows and consumer groups`;
  return refusal(reason, remedyForQueues);
}
