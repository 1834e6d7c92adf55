/**
 * Keeps operators from resuming a group whose positions a restore has not set yet, because its workers would get finished messages again.
 * Nor may they resume a queue that is partly deleted.
 */

import { HttpError, orThrow } from '../../api/errors.ts';
import { unfinishedRestoreIn } from '../../database/reading/restores.ts';
import type { GroupId } from '../../database/schema/groupRows.ts';
import type { Edge } from '../edge.ts';
import type { WriteOptions } from '../request/writes.ts';
import { viewAt } from '../streams/views.ts';
import { deletionError } from './calls.ts';

export async function requireResumable(
  { node }: Pick<Edge, 'node'>,
  id: GroupId,
  { timeoutMs }: WriteOptions,
): Promise<void> {
  const view = orThrow(await viewAt(node, { timeoutMs, linearizable: true }));
  const group = view.table.groups.get(id);
  if (group) orThrow(deletionError(group.row));
  const checkpoint = unfinishedRestoreIn(view.table);
  if (checkpoint)
    throw new HttpError(
      'RESTORE_UNFINISHED',
      `the stream ${checkpoint} shows that a restore has not finished, so workers could get finished messages again`,
    );
}
