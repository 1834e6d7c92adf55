/**
 * Keeps operators from resuming a group whose positions a restore has not set yet, because its workers would get finished messages again.
 * Nor may they resume a queue that is partly deleted.
 */
import type { GroupId } from '../../actors/database/schema/groupRows.ts';
import { rangeBelow } from '../../actors/database/table/streams/streamMap.ts';
import type { Edge } from '../edge.ts';
import { HttpError, orThrow } from '../errors.ts';
import type { WriteOptions } from '../request/writes.ts';
import { viewAt } from '../streams/views.ts';
import { deletionError } from './calls.ts';

/** `distributed-log restore` keeps a stream with such a name until its last steps. */
const checkpointName = /^restore-[\da-f]{16}$/;

export async function requireResumable(
  { node }: Pick<Edge, 'node'>,
  id: GroupId,
  { timeoutMs }: WriteOptions,
): Promise<void> {
  const view = orThrow(await viewAt(node, { timeoutMs, linearizable: true }));
  const group = view.table.groups.get(id);
  if (group) orThrow(deletionError(group.row));
  for (const { row } of view.table.streams.within(rangeBelow('restore-')))
    if (checkpointName.test(row.name) && !row.isDeleted)
      throw new HttpError(
        'RESTORE_UNFINISHED',
        `the stream ${row.name} shows that a restore has not finished, so workers could get finished messages again`,
      );
}
