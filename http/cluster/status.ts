/** The routes that report the node's own status: health, leader, state and Lamport time. */
import type { NodeStatus } from '../../actors/status.ts';
import type { HealthProblem } from '../../api/health.ts';
import * as api from '../../api/health.ts';
import { rescueView, roundedLag } from '../../diagnosis/cluster/clusterView.ts';
import { recoveriesIn } from '../../diagnosis/cluster/fitnessProblems.ts';
import { problemsOf } from '../../diagnosis/cluster/problems.ts';
import { compactionViewOf } from '../../diagnosis/cluster/space/compaction.ts';
import { send, textType } from '../answer/answer.ts';
import { answered, route, WithStatus } from '../routing/route.ts';
import { readableBy } from './clusterRoutes.ts';

/** 200 when this node serves, knows a leader, and has no certificate that clients would refuse. */
export const getHealth = route(api.getHealth, ({ edge, ctx }) => {
  const status = edge.node.status();
  const { nodeId, leaderId, identityTrouble, role } = status;
  const { access } = edge;
  // Anyone who may read messages also sees the object store's errors, in the response to a failed read.
  const mayRead = access.isPublicFor(ctx) || access.callerOf(ctx) !== undefined;
  const problems = problemsOf(status, edge, mayRead, readableBy(access, ctx));
  const lag = roundedLag(status.archive);
  const cluster = edge.node.cluster();
  const rescue = rescueView(cluster.rescue);
  const compaction = compactionViewOf(status);
  const strangers = problems.find(({ code }) => code === 'WRONG_SECRET')?.nodes;
  const recovering = recoveriesIn(status);
  const common = {
    node_id: nodeId,
    leader_id: leaderId,
    is_leader: isLeader(status),
    lamport_time: status.lamportTime,
    uptime: status.uptimeSeconds,
    ...(lag !== null && { archive_lag_seconds: lag }),
    ...(status.erasureAgeSeconds !== null && { erasure_age_seconds: status.erasureAgeSeconds }),
    ...(compaction && { compaction }),
    ...(status.diskFull && { disk_full: true as const }),
    ...(strangers && { wrong_secret: strangers }),
    ...(problems.length > 0 && { troubles: problems }),
    ...(recovering.length > 0 && { recovering }),
    ...(rescue && { rescue }),
  };
  ctx.setHeader('Lamport-Time', String(status.lastLamport));
  const reason = unhealthyReason(status, problems);
  if (reason === null) return { status: 'healthy' as const, ...common };
  const hint = problems[0] && { hint: problems[0].hint };
  const trouble = identityTrouble !== null && { trouble: identityTrouble };
  return new WithStatus(503, { status: 'unhealthy' as const, reason, ...trouble, ...hint, role, ...common });
});

function unhealthyReason(status: NodeStatus, problems: readonly HealthProblem[]): api.UnhealthyReason | null {
  if (status.identityTrouble !== null) return 'no_id';
  if (!status.serving || status.leaderId === null) return 'no_leader';
  return problems.some(({ code }) => code === 'CERTIFICATE_INVALID') ? 'certificate' : null;
}

export const isLeader = ({ leaderId, nodeId }: NodeStatus): boolean => leaderId === nodeId;

/** The liveness check: 200 while this node can serve committed messages, with or without a leader. */
export const getLive = route(api.getLive, ({ edge }) => {
  const { serving, nodeId } = edge.node.status();
  if (serving) return { status: 'live', node_id: nodeId } as const;
  return new WithStatus(503, { status: 'unhealthy', reason: 'starting', node_id: nodeId } as const);
});

export const getReady = route(api.getReady, async ({ edge, query }) => {
  const { nodeId } = edge.node.status();
  const reason = await edge.readiness.check({ requiresLeader: query.leader === 'required' });
  if (reason === null) return { status: 'ready', node_id: nodeId } as const;
  return new WithStatus(503, { status: 'not_ready', reason, node_id: nodeId } as const);
});

export const getLeader = route(api.getLeader, ({ edge }) => edge.node.status().leaderId);

export const getState = route(api.getState, ({ edge, ctx }) => {
  const { nodeId, leaderId } = edge.node.status();
  send(ctx, 200, textType, `${nodeId} ${leaderId ?? 'none'}\n`);
  return answered;
});

export const getLamportTime = route(api.getLamportTime, ({ edge }) => ({ time: edge.node.status().lamportTime }));
