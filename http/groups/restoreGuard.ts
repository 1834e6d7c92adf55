/** Keeps operators from resuming a group whose positions a restore has not set yet. Its workers would get finished messages again. */
import { rangeBelow } from '../../actors/protocol/streams/streamMap.ts';
import { HttpError } from '../answer/errors.ts';
import type { Edge } from '../edge.ts';
import type { Call } from '../request/writes.ts';
import { viewAt } from '../streams/views.ts';

/** `distributed-log restore` keeps a stream with such a name until its last steps. */
const checkpointName = /^restore-[\da-f]{16}$/;

export async function refusalToResume(
  { node }: Pick<Edge, 'node'>,
  { timeoutMs }: Call,
): Promise<HttpError | undefined> {
  const view = await viewAt(node, { timeoutMs, linearizable: true });
  if (view instanceof HttpError) return view;
  for (const { row } of view.table.streams.within(rangeBelow('restore-')))
    if (checkpointName.test(row.name) && !row.isDeleted)
      return new HttpError(
        'RESTORE_UNFINISHED',
        `the stream ${row.name} shows that a restore has not finished, so workers could get finished messages again`,
      );
  return undefined;
}
