/** What the calls to a queue have in common: checking rights, and finding or declaring the queue. */

import { isError, type StreamsView } from '../../actors/facade.ts';
import { HttpError, orThrow, refusalOf } from '../../api/errors.ts';
import { newGroupOf } from '../../database/decide/jobs/declaring.ts';
import { isActive, queueNamed } from '../../database/reading/jobState.ts';
import { prefixOf } from '../../database/schema/jobNames.ts';
import type { Refusal } from '../../database/schema/operations.ts';
import type { StreamRequest } from '../../database/schema/requests.ts';
import type { Group } from '../../database/table/groups/group.ts';
import { requireRights } from '../auth/routeRights.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { deletionError, denialToUse, errorFor, groupFailureOf } from '../groups/calls.ts';
import { noRoomForQueue } from '../groups/queueRoom.ts';
import type { WriteOptions } from '../request/writes.ts';
import { write } from '../streams/calls.ts';
import { viewAt } from '../streams/views.ts';
import { queueNotFound } from './access.ts';

export interface Queue {
  readonly view: StreamsView;
  readonly group: Group;
}

type Guarded = Pick<Edge, 'node' | 'access'>;

export const denialToAdd = (edge: Guarded, ctx: Exchange, name: string): HttpError | undefined =>
  requireRights(edge, ctx, [`write:${prefixOf(name)}`]);
export const denialToWork = (edge: Guarded, ctx: Exchange, name: string): HttpError | undefined =>
  denialToAdd(edge, ctx, name) ?? denialToUse(edge, ctx, { name, streams: `${prefixOf(name)}*` });

/** The queue as this node knows it now. */
function currentQueue({ node }: Pick<Edge, 'node'>, name: string): Queue | HttpError {
  const view = node.streams.view();
  if (isError(view)) return refusalOf(view);
  const group = queueNamed(view.table, name);
  if (!group) return queueNotFound(name);
  return deletionError(group.row) ?? { view, group };
}

/** The same, but only if the states of its jobs can be trusted. Use the result before the next `await`, because the table changes. */
export function readyQueue(edge: Pick<Edge, 'node'>, name: string): Queue | HttpError {
  const queue = currentQueue(edge, name);
  return queue instanceof HttpError || isActive(queue.group) ? queue : new HttpError('QUEUE_NOT_READY');
}

/** Only a linearizable read can tell that a queue is missing. With `linearizable`, it also confirms one that this node knows. */
async function lookUpQueue(
  edge: Edge,
  name: string,
  { timeoutMs, lamportTime = 0 }: WriteOptions,
  linearizable: boolean,
): Promise<Queue | HttpError> {
  const known = currentQueue(edge, name);
  if (!(linearizable || known instanceof HttpError) && known.view.commit >= lamportTime) return known;
  orThrow(await viewAt(edge.node, { timeoutMs, lamportTime, linearizable: true }));
  return currentQueue(edge, name);
}

export const findQueue = async (
  edge: Edge,
  name: string,
  options: WriteOptions,
  linearizable = false,
): Promise<Queue> => orThrow(await lookUpQueue(edge, name, options, linearizable));

/** Finds a queue, and declares it if it is missing. */
export async function declareQueue(
  edge: Edge,
  ctx: Exchange,
  name: string,
  options: WriteOptions,
  linearizable = false,
): Promise<Queue> {
  const found = await lookUpQueue(edge, name, options, linearizable);
  if (!(found instanceof HttpError) || found.code !== 'QUEUE_NOT_FOUND') return orThrow(found);
  orThrow(denialToAdd(edge, ctx, name));
  return changeQueue(edge, name, { kind: 'putQueue', name, keep: null, isRestoring: null }, options);
}

/**
 * The same for a worker. It may use the capacity that is withheld from producers, by creating the queue's group first,
 * as the library does.
 */
export async function declareForWorker(edge: Edge, ctx: Exchange, name: string, options: WriteOptions): Promise<Queue> {
  try {
    return await declareQueue(edge, ctx, name, options);
  } catch (error) {
    if (!(error instanceof HttpError) || error.code !== 'GROUP_LIMIT') throw error;
    orThrow(denialToWork(edge, ctx, name));
    await writeChange(edge, name, newGroupOf(name), options);
    return declareQueue(edge, ctx, name, options);
  }
}

/** Finds the queue of a worker that has declared it before. If it is missing, it has therefore been deleted. */
export async function findForWorker(edge: Edge, name: string, options: WriteOptions): Promise<Queue> {
  const found = await lookUpQueue(edge, name, options, false);
  if (found instanceof HttpError && found.code === 'QUEUE_NOT_FOUND') throw groupFailureOf('groupNotFound', name);
  return orThrow(found);
}

/** Resolves with the queue after the change. */
export async function changeQueue(
  edge: Edge,
  name: string,
  head: StreamRequest,
  options: WriteOptions,
): Promise<Queue> {
  const lamportTime = await writeChange(edge, name, head, options);
  return findQueue(edge, name, { timeoutMs: options.timeoutMs, lamportTime });
}

/** Resolves with the time of the write. It is safe to repeat, and leaves the call's idempotency key for another one. */
async function writeChange(
  edge: Edge,
  name: string,
  head: StreamRequest,
  { timeoutMs, lamportTime }: WriteOptions,
): Promise<number> {
  const result = await write(edge, [{ head, messages: [] }], { timeoutMs, lamportTime });
  if (result instanceof HttpError) throw result.repeatable();
  if (result.head?.kind !== 'refused') return result.at;
  throw errorForChange(edge, name, result.head);
}

export const errorForChange = (edge: Edge, name: string, refusal: Refusal): HttpError =>
  refusal.reason === 'tooManyGroups' ? noRoomForQueue(edge, name) : errorFor(refusal, name);
