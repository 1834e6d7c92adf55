/** Finds a queue for a call that needs the states of all its jobs. */

import { isError, type StreamsView } from '../../actors/facade.ts';
import { HttpError, refusalOf } from '../../api/errors.ts';
import { isActive, queueNamed } from '../../database/reading/jobState.ts';
import { isUnsweptQueue } from '../../database/schema/groupRows.ts';
import { shortened } from '../../database/schema/limits.ts';
import type { Group } from '../../database/table/groups/group.ts';
import type { Edge } from '../edge.ts';
import { deletionError } from '../groups/calls.ts';
import { waitForChore, waitForLetters } from '../groups/deaths.ts';

export const queueNotFound = (name: string): HttpError =>
  new HttpError('QUEUE_NOT_FOUND', `the queue ${JSON.stringify(name)} has not been declared`);

export const noSuchJob = (queue: string, id: string): HttpError =>
  new HttpError('JOB_NOT_FOUND', `the queue ${JSON.stringify(queue)} has no job ${JSON.stringify(shortened(id))}`);

/** Waits a moment for the queue's sweep (R93), and for the letters of the jobs that have died by now. */
export async function activeQueue(
  { node: { streams } }: Pick<Edge, 'node'>,
  name: string,
  earlier: StreamsView,
  timeoutMs: number,
): Promise<{ readonly view: StreamsView; readonly group: Group }> {
  const known = queueNamed(earlier.table, name);
  if (known) {
    await waitForChore(streams, timeoutMs, () => !isUnsweptQueue(known.row));
    await waitForLetters(streams, known.row.id, known.dying, timeoutMs);
  }
  const view = streams.view();
  if (isError(view)) throw refusalOf(view);
  const group = queueNamed(view.table, name);
  if (!group) throw queueNotFound(name);
  if (!isActive(group)) throw deletionError(group.row) ?? new HttpError('QUEUE_NOT_READY');
  return { view, group };
}
