/**
 * `/health/ready`, the readiness probe. A node becomes ready once it votes and has completed a linearizable read, so a rolling
 * update never stops the next node while this one is still catching up.
 *
 * It then stays ready, even without a majority: it can still serve reads, and its errors say more than a refused connection.
 *
 * With `?leader=required`, a node that loses its leader is unready until it has caught up again. That takes a node that is cut off
 * out of its Service. It cannot tell this from the loss of all the others, so without a majority no node is ready.
 */
import type { Context } from 'koa';
import type { NodeFacade } from '../../actors/facade.ts';
import type { NodeStatus } from '../../actors/status.ts';
import { refuse, sendJson } from '../answer/answer.ts';
import { invalid } from '../answer/errors.ts';

/** Shorter than a second, which is the default timeout of a Kubernetes probe. */
const readTimeoutMs = 800;

export type NotReadyReason = 'starting' | 'no_leader' | 'catching_up' | 'no_vote';

async function whyNotReady(node: NodeFacade): Promise<NotReadyReason | null> {
  const read = await node.readPoint({ linearizable: true, timeoutMs: readTimeoutMs });
  const { role, leaderId, identityTrouble } = node.status();
  if (role === 'starting') return 'starting';
  if (read.kind !== 'ready') return leaderId === null ? 'no_leader' : 'catching_up';
  // A mismatch is another node's problem.
  if (identityTrouble !== null && identityTrouble !== 'CONFIG_MISMATCH') return 'no_vote';
  // While the voters change, this node's vote may not be committed yet.
  return node.cluster().nodes.some(({ role }) => role === 'joins') ? 'no_vote' : null;
}

const reachesLeader = ({ leaderId, peers }: NodeStatus): boolean =>
  leaderId !== null && !peers.some(({ id, up }) => id === leaderId && !up);

export function readinessRoute(node: NodeFacade): (ctx: Context) => Promise<void> {
  // The read is not repeated while a leader is in reach. Under load it could time out on all nodes at once.
  let [wasReady, isCaughtUp] = [false, false];
  const check = async (): Promise<NotReadyReason | null> => {
    const reason = await whyNotReady(node);
    if (reason === null) [wasReady, isCaughtUp] = [true, true];
    return reason;
  };
  return async (ctx) => {
    const { leader } = ctx.query;
    if (leader !== undefined && leader !== 'required')
      return refuse(ctx, invalid('leader must be "required", or be left out'));
    const status = node.status();
    isCaughtUp &&= reachesLeader(status);
    const reason = (leader ? isCaughtUp : wasReady) ? null : await check();
    if (reason === null) sendJson(ctx, 200, { status: 'ready', node_id: status.nodeId });
    else sendJson(ctx, 503, { status: 'not_ready', reason, node_id: status.nodeId });
  };
}
