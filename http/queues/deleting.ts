/**
 * `POST /v1/queues/NAME/delete` (R126).
 *
 *   mark the queue --> delete its streams, a step at a time --> delete its groups --> check that nothing is left
 *
 * The queue's own group is the *fence*. Every write that deletes something names that group by its id. So no stream goes before the
 * group is paused, and a write that arrives late is refused instead of harming a new queue of the same name.
 *
 * To *mark* a queue is to suspend it with cleanup limits that no client can set. Nodes then refuse to claim from it, or to resume it.
 * The leader also refuses the progress of a job that has no record, so a late handler cannot bring back a part of a deleted queue.
 */

import type { StreamsView } from '../../actors/facade.ts';
import { HttpError, orThrow } from '../../api/errors.ts';
import * as api from '../../api/queueDeletion.ts';
import { partsOf, type QueueSize, sizeOf, streamsIn } from '../../database/reading/queueParts.ts';
import type { GroupId } from '../../database/schema/groupRows.ts';
import { deletionMark, isBeingDeleted } from '../../database/schema/jobMetadata.ts';
import { jobsInStep } from '../../database/schema/jobRequests.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import { writeAuditLog } from '../auth/auditLog.ts';
import type { Edge } from '../edge.ts';
import type { WriteOptions } from '../request/writes.ts';
import { route } from '../routing/route.ts';
import { setHeaders } from '../streams/answers.ts';
import { write } from '../streams/calls.ts';
import { viewAt } from '../streams/views.ts';
import { beginStep } from './pacing.ts';

type Table = StreamsView['table'];

/**
 * A deletion gives up after this many steps in a row in which producers have added as much as it has deleted. They can do so only if
 * the queue has no mark.
 */
const maxFutileSteps = 10;
/** The fence of a queue that has no group, and cannot get one. */
const noFence: GroupId = 0;

interface Cursor {
  readonly fence: GroupId;
  /** The fewest streams that the queue has had, and the number of steps since then. */
  readonly fewest: number;
  readonly futileSteps: number;
}

const cursorText = ({ fence, fewest, futileSteps }: Cursor): string => `${fence}-${fewest}-${futileSteps}`;
function parseCursor(text: string): Cursor {
  const [fence = noFence, fewest = 0, futileSteps = 0] = text.split('-').map(Number);
  return { fence, fewest, futileSteps };
}

const isEmpty = ({ streams, groups }: QueueSize): boolean => streams + groups === 0;
const fenceIn = (table: Table, name: string): GroupId => partsOf(table, name).own?.row.id ?? noFence;

export const deleteQueue = route(api.deleteQueue, async ({ edge, ctx, params: { name }, body, write: options }) => {
  const { timeoutMs, lamportTime } = options;
  let view = orThrow(await viewAt(edge.node, { timeoutMs, linearizable: true }));
  let next: Cursor | null = null;
  if (!body.dry_run && !isEmpty(sizeOf(view.table, name))) {
    const cursor = body.cursor === undefined ? await begin(edge, name, options) : parseCursor(body.cursor);
    if (body.cursor === undefined) writeAuditLog(edge, ctx, 'begun');
    // The idempotency key belongs to the mark. The fence makes all other writes safe to repeat.
    view = await takeStep(edge, name, view, cursor.fence, { timeoutMs, lamportTime });
    next = cursorAfter(view.table, name, cursor);
    if (!next) writeAuditLog(edge, ctx, 'done');
  }
  setHeaders(ctx, { 'Lamport-Time': Math.max(view.commit, lamportTime ?? 0) });
  const { jobs, deadLetters, schedules, streams, groups } = sizeOf(view.table, name);
  return { left: { jobs, dead_letters: deadLetters, schedules, streams, groups }, cursor: next && cursorText(next) };
});

/** Marks the queue, which creates its group if there is none. If the cluster is full or the name is taken, no worker can create it either. */
async function begin(edge: Edge, name: string, options: WriteOptions): Promise<Cursor> {
  const mark: StreamRequest = { kind: 'putQueue', name, keep: deletionMark, isRestoring: true };
  const { table } = await viewAfter(edge, [mark], options);
  const { own } = partsOf(table, name);
  // A late repeat of an idempotency key marks nothing, and may find a new queue.
  const fence = own && isBeingDeleted(own.row.queue) ? own.row.id : noFence;
  return { fence, fewest: sizeOf(table, name).streams, futileSteps: 0 };
}

/** Deletes some streams, and after the last of them, the groups. Resolves with a view that shows the result. */
async function takeStep(
  edge: Edge,
  name: string,
  earlier: StreamsView,
  fence: GroupId,
  options: WriteOptions,
): Promise<StreamsView> {
  let view = orThrow(await viewAt(edge.node, { timeoutMs: options.timeoutMs, lamportTime: earlier.commit }));
  if (fenceIn(view.table, name) !== fence) return view;
  const { own } = partsOf(view.table, name);
  const rest = own && beginStep(view.table, own);
  const deletions = nextDeletions(view.table, name);
  const pause: StreamRequest[] = own ? [{ kind: 'control', group: fence, action: 'pause', stream: null }] : [];
  if (deletions.length > 0) view = await viewAfter(edge, [...pause, ...deletions], options);
  const { streams, groups } = sizeOf(view.table, name);
  if (streams === 0 && groups > 0 && fenceIn(view.table, name) === fence) {
    const all = partsOf(view.table, name).groups;
    return viewAfter(
      edge,
      all.map(({ row }) => ({ kind: 'deleteGroup', group: row.id })),
      options,
    );
  }
  await rest?.();
  return view;
}

/** All requests of a write are decided against the same table, so a fork goes alone. It may be the last one that holds its source (R48). */
function nextDeletions(table: Table, name: string): StreamRequest[] {
  const deletions: StreamRequest[] = [];
  for (const row of streamsIn(table, name)) {
    const isFork = row.settings.fork !== null;
    if (isFork && deletions.length > 0) break;
    deletions.push({ kind: 'delete', name: row.name });
    if (isFork || deletions.length === jobsInStep(table.sizes)) break;
  }
  return deletions;
}

/** Makes one write. A refusal means that somebody else has changed the queue, and the view shows how. */
async function viewAfter(edge: Edge, heads: readonly StreamRequest[], options: WriteOptions): Promise<StreamsView> {
  const steps = heads.map((head) => ({ head, messages: [] }));
  const { token } = orThrow(await write(edge, steps, options));
  return orThrow(await viewAt(edge.node, { timeoutMs: options.timeoutMs, lamportTime: token }));
}

/** Returns null if nothing is left, and throws if further steps would not help. */
function cursorAfter(table: Table, name: string, { fence, fewest, futileSteps }: Cursor): Cursor | null {
  const size = sizeOf(table, name);
  if (isEmpty(size)) return null;
  if (fenceIn(table, name) !== fence) throw inUse(name, 'a producer or a worker has created it again');
  if (size.streams < fewest) return { fence, fewest: size.streams, futileSteps: 0 };
  if (futileSteps >= maxFutileSteps) throw inUse(name, 'jobs are being added to it as fast as they are deleted');
  return { fence, fewest, futileSteps: futileSteps + 1 };
}

function inUse(name: string, reason: string): HttpError {
  const detail = `the queue ${JSON.stringify(name)} is not gone, because ${reason}`;
  return new HttpError('QUEUE_IN_USE', detail, undefined, { outcome: 'unknown' });
}
