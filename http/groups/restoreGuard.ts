/** Keeps operators from resuming a group whose positions a restore has not set yet. Its workers would get finished messages again. */
import { rangeBelow } from '../../actors/database/table/streams/streamMap.ts';
import type { Edge } from '../edge.ts';
import { HttpError, orThrow } from '../errors.ts';
import type { WriteOptions } from '../request/writes.ts';
import { viewAt } from '../streams/views.ts';

/** `distributed-log restore` keeps a stream with such a name until its last steps. */
const checkpointName = /^restore-[\da-f]{16}$/;

export async function requireNoRestore({ node }: Pick<Edge, 'node'>, { timeoutMs }: WriteOptions): Promise<void> {
  const view = orThrow(await viewAt(node, { timeoutMs, linearizable: true }));
  for (const { row } of view.table.streams.within(rangeBelow('restore-')))
    if (checkpointName.test(row.name) && !row.isDeleted)
      throw new HttpError(
        'RESTORE_UNFINISHED',
        `the stream ${row.name} shows that a restore has not finished, so workers could get finished messages again`,
      );
}
