/** `GET /cluster/space`: what to do about disk space. */
import type { Context } from 'koa';
import { isError, type NodeFacade } from '../../../actors/facade.ts';
import type { NodeStatus } from '../../../actors/status.ts';
import { sendJson } from '../../answer/answer.ts';
import { covers, grantFor } from '../../auth/covers.ts';
import type { Edge } from '../../edge.ts';
import { viewOf } from '../clusterView.ts';
import { insteadOfTrim, isLargeAndUnlimited, plainMessagesOf, type SpaceFacts, spaceAdviceOf } from './advice.ts';
import { estimateDeletedBytes } from './deletedBytes.ts';
import type { MayRead } from './keptPrefixes.ts';
import type { SpaceView } from './spaceView.ts';
import { surveyOf } from './survey.ts';

export async function getSpace({ node, access }: Pick<Edge, 'node' | 'access'>, ctx: Context): Promise<void> {
  const status = node.status();
  const facts = spaceFactsOf(status, node, readableBy(access, ctx));
  const deletedBytes = isLargeAndUnlimited(facts)
    ? await estimateDeletedBytes(node.streams, status.logBytes ?? 0, plainMessagesOf(facts) > 0)
    : 0;
  const view: SpaceView = {
    ...spaceAdviceOf({ ...facts, deletedBytes }),
    instead_of_trim: insteadOfTrim(facts),
    start_index: facts.streams?.localStartIndex ?? 0,
    commit_index: status.commitIndex,
  };
  sendJson(ctx, 200, view);
}

export function spaceFactsOf(status: NodeStatus, node: NodeFacade, mayRead: MayRead): SpaceFacts {
  const facts = { status, cluster: viewOf(node.cluster()), mayRead };
  const view = node.streams.view();
  if (isError(view)) return { ...facts, streams: null };
  const { table, commitIndex, localStartIndex } = view;
  const survey = () => surveyOf(table, status.uptimeSeconds);
  return { ...facts, streams: { table, commitIndex, localStartIndex, survey } };
}

/** This also works for /health, which needs no token. */
export function readableBy(access: Edge['access'], { req }: Context): MayRead {
  if (!access.isNeeded || access.tokenFor !== 'all') return () => true;
  return (streams) => access.callerOf(req)?.may.some((held) => covers(held, grantFor('read', streams))) ?? false;
}
