/** Waits until this node may answer a stream call from its table (R46). */

import { setTimeout as sleep } from 'node:timers/promises';
import type { StreamRow } from '../../actors/database/schema/rows.ts';
import { isError, type NodeFacade, type ReadRequest, type StreamsView } from '../../actors/facade.ts';
import type { Lamport } from '../../actors/protocol/epoch.ts';
import { formatOfStreams, formatOfTrims } from '../../actors/protocol/formats/logFormats.ts';
import type { ReadQuery } from '../api/common.ts';
import { HttpError, orThrow, refusalOf } from '../errors.ts';
import type { Exchange } from '../exchange.ts';
import { lamportTimeOf, nextToken } from '../request/lamportTime.ts';
import { failureOf, setHeaders } from './answers.ts';

const formatPollMs = 20;

const formatTooOld = ({ format }: StreamsView): HttpError =>
  new HttpError('FORMAT_TOO_OLD', `the cluster uses log format ${format}`);
const stillAgreeing = (): HttpError =>
  new HttpError('STARTING', 'the new cluster has not agreed on its log format yet', {
    hint: 'Retry in a moment. If this lasts, check that all nodes are running and connected.',
  });

/**
 * A new cluster agrees on its format right after its first election, so on an empty log the call waits for that. A format that
 * supports trims shows that it has agreed already. If the wait ends first, the error must be one that clients retry.
 */
export async function viewAt(node: NodeFacade, request: ReadRequest): Promise<StreamsView | HttpError> {
  const deadline = performance.now() + request.timeoutMs;
  for (let { linearizable = false } = request; ; linearizable = true) {
    const timeoutMs = Math.max(1, deadline - performance.now());
    const point = await node.readPoint({ ...request, linearizable, timeoutMs });
    if (isError(point)) return refusalOf(point);
    const view = node.streams.view();
    if (isError(view)) return refusalOf(view);
    if (view.format >= formatOfStreams) return view;
    const hasAgreed = point.lastId > 0 || view.format >= formatOfTrims;
    if (linearizable && hasAgreed) return formatTooOld(view);
    if (linearizable && performance.now() + formatPollMs >= deadline)
      return view.maxInitialFormat() >= formatOfStreams ? stillAgreeing() : formatTooOld(view);
    await sleep(formatPollMs);
  }
}

/** Waits for the consistency that a read asks for. A session read also waits until this node has reached its offset. */
export async function viewToRead(
  node: NodeFacade,
  ctx: Exchange,
  { consistency, timeout: timeoutMs }: ReadQuery,
  offset: Lamport = 0,
): Promise<StreamsView> {
  const linearizable = consistency === 'linearizable';
  const token = orThrow(lamportTimeOf(node, ctx.req));
  const lamportTime = Math.max(token ?? 0, linearizable ? 0 : offset);
  const view = orThrow(await viewAt(node, { linearizable, lamportTime, timeoutMs }));
  setHeaders(ctx, { 'Lamport-Time': nextToken(token, view.commit) });
  return view;
}

export function rowIn(view: StreamsView, name: string): StreamRow | HttpError {
  const row = view.table.named(name);
  return row && !row.isDeleted ? row : failureOf(row ? 'deleted' : 'notFound', name);
}
