/**
 * `POST /kill` and `POST /chaos/…`.
 *
 * These routes exist only if chaos is enabled, and only for callers on this machine. Other callers get 404. Pages from other
 * sites have already been refused by auth/guards.ts.
 */
import type { Context } from 'koa';
import type { NodeId } from '../actors/protocol/epoch.ts';
import type { NodeStatus } from '../actors/status.ts';
import { abandon, refuse, sendJson } from './answer/answer.ts';
import { HttpError } from './answer/errors.ts';
import { writeAuditLog } from './auth/auditLog.ts';
import { isLocal } from './auth/guards.ts';
import { type ChaosOrder, orderOf } from './chaos.ts';
import type { Edge } from './edge.ts';
import { hasBody } from './request/body.ts';
import { objectIn } from './request/objectBody.ts';

type Needs = Pick<Edge, 'incidentHistory' | 'node' | 'log' | 'access' | 'kill' | 'chaos' | 'limits' | 'bodyRoom'>;

const bodyBytesMax = 1024;

/** Includes former members that this node was started with, because they may have to be revived. */
const nodesOf = ({ nodeId, peers, voters }: NodeStatus): readonly NodeId[] => [
  nodeId,
  ...peers.map(({ id }) => id),
  ...voters,
];

async function giveOrder(edge: Needs, ctx: Context, what: ChaosOrder['what']): Promise<void> {
  if (!isLocal(ctx)) return refuse(ctx, new HttpError('NOT_FOUND'));
  const { limits, bodyRoom: room } = edge;
  const given = await objectIn(ctx, { maxBytes: bodyBytesMax, stallMs: limits.stallMs, room });
  if (given === undefined) return abandon(ctx);
  const order = given instanceof HttpError ? given : orderOf(what, given, nodesOf(edge.node.status()));
  if (order instanceof HttpError) return refuse(ctx, order);
  const { chaos, log } = edge;
  log.write('warn', 'chaos_ordered', `chaos request: ${what}`, { ...order });
  const { what: _, ...asked } = order;
  ctx.state.asked = JSON.stringify(asked);
  if (what === 'kill') await auditKill(edge, ctx);
  const why = chaos ? await chaos.order(order) : 'this node can only kill itself';
  if (why === undefined) sendJson(ctx, 200, { active: chaos?.active() ?? [] });
  else refuse(ctx, new HttpError('CHAOS_REFUSED', why));
}

/** A call that may kill this process is recorded beforehand. */
function auditKill(edge: Needs, ctx: Context): Promise<void> {
  writeAuditLog(edge, ctx, 'begun');
  return edge.incidentHistory.flush();
}

type Ordered = (edge: Needs, ctx: Context) => Promise<void>;
export const pause: Ordered = (edge, ctx) => giveOrder(edge, ctx, 'pause');
export const cut: Ordered = (edge, ctx) => giveOrder(edge, ctx, 'cut');
export const revive: Ordered = (edge, ctx) => giveOrder(edge, ctx, 'revive');
export const heal: Ordered = (edge, ctx) => giveOrder(edge, ctx, 'heal');

/** With a body, this can kill any node. Without one, it kills this node at once. */
export async function killNode(edge: Needs, ctx: Context): Promise<void> {
  if (hasBody(ctx.req)) return giveOrder(edge, ctx, 'kill');
  if (!isLocal(ctx)) return refuse(ctx, new HttpError('NOT_FOUND'));
  await auditKill(edge, ctx);
  edge.kill?.(); // This only returns in tests.
  sendJson(ctx, 200, { killed: true });
}
