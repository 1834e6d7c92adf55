/** The routes that report the node's own status: health, leader, state and Lamport time. */
import type { Context } from 'koa';
import type { NodeStatus } from '../../actors/status.ts';
import { rescueView, roundedLag } from '../../diagnosis/cluster/clusterView.ts';
import { type HealthNeeds, type HealthProblem, problemsOf } from '../../diagnosis/cluster/problems.ts';
import { jsonType, send, sendJson, textType } from '../answer/answer.ts';
import type { Edge } from '../edge.ts';
import { readableBy } from './space/route.ts';

/** 200 when this node serves, knows a leader, and has no certificate that clients would refuse. */
export function getHealth(edge: HealthNeeds & Pick<Edge, 'access'>, ctx: Context): void {
  const status = edge.node.status();
  const { nodeId, leaderId, identityTrouble, role } = status;
  const { access } = edge;
  // Whoever may read messages also sees the object store's errors, in the answer to a failed read.
  const mayRead = !access.isNeeded || access.tokenFor !== 'all' || access.callerOf(ctx.req) !== undefined;
  const problems = problemsOf(status, edge, mayRead, readableBy(access, ctx));
  const lag = roundedLag(status.archive);
  const rescue = rescueView(edge.node.cluster().rescue);
  const strangers = problems.find(({ code }) => code === 'WRONG_SECRET')?.nodes;
  const common = {
    node_id: nodeId,
    leader_id: leaderId,
    is_leader: isLeader(status),
    lamport_time: status.lamportTime,
    uptime: status.uptimeSeconds,
    ...(lag !== null && { archive_lag_seconds: lag }),
    ...(status.erasureAgeSeconds !== null && { erasure_age_seconds: status.erasureAgeSeconds }),
    ...(status.diskFull && { disk_full: true }),
    ...(strangers && { wrong_secret: strangers }),
    ...(problems.length > 0 && { troubles: problems }),
    ...(rescue && { rescue }),
  };
  const token = ['Lamport-Time', String(status.lastLamport)];
  const reason = unhealthyReason(status, problems);
  if (reason === null) return sendJson(ctx, 200, { status: 'healthy', ...common }, token);
  const hint = problems[0] && { hint: problems[0].hint };
  const trouble = identityTrouble !== null && { trouble: identityTrouble };
  sendJson(ctx, 503, { status: 'unhealthy', reason, ...trouble, ...hint, role, ...common }, token);
}

function unhealthyReason(status: NodeStatus, problems: readonly HealthProblem[]): string | null {
  if (status.identityTrouble !== null) return 'no_id';
  if (!status.serving || status.leaderId === null) return 'no_leader';
  return problems.some(({ code }) => code === 'CERTIFICATE_INVALID') ? 'certificate' : null;
}

export const isLeader = ({ leaderId, nodeId }: NodeStatus): boolean => leaderId === nodeId;

/** The check for load balancers: 200 while this node can serve committed messages, with or without a leader. */
export function getLive({ node }: Pick<Edge, 'node'>, ctx: Context): void {
  const { serving, nodeId } = node.status();
  if (serving) sendJson(ctx, 200, { status: 'live', node_id: nodeId });
  else sendJson(ctx, 503, { status: 'unhealthy', reason: 'starting', node_id: nodeId });
}

export const getLeader = ({ node }: Pick<Edge, 'node'>, ctx: Context): void =>
  send(ctx, 200, jsonType, `${node.status().leaderId}\n`);

export function getState({ node }: Pick<Edge, 'node'>, ctx: Context): void {
  const { nodeId, leaderId } = node.status();
  send(ctx, 200, textType, `${nodeId} ${leaderId ?? 'none'}\n`);
}

export const getLamportTime = ({ node }: Pick<Edge, 'node'>, ctx: Context): void =>
  sendJson(ctx, 200, { time: node.status().lamportTime });
