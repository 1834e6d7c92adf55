/** Gathers from a node the facts that the advice about disk space rests on. */
import { isError, type NodeFacade } from '../../../actors/facade.ts';
import type { NodeStatus } from '../../../actors/status.ts';
import { viewOf } from '../clusterView.ts';
import { insteadOfTrim, isLargeAndUnlimited, plainMessagesOf, type SpaceFacts, spaceAdviceOf } from './advice.ts';
import { estimateDeletedBytes } from './deletedBytes.ts';
import type { MayRead } from './keptPrefixes.ts';
import type { SpaceView } from './spaceView.ts';
import { surveyOf } from './survey.ts';

export function spaceFactsOf(status: NodeStatus, node: NodeFacade, mayRead: MayRead): SpaceFacts {
  const facts = { status, cluster: viewOf(node.cluster()), mayRead };
  const view = node.streams.view();
  if (isError(view)) return { ...facts, streams: null };
  const { table, commitIndex, localStartIndex } = view;
  const survey = () => surveyOf(table, status.uptimeSeconds);
  return { ...facts, streams: { table, commitIndex, localStartIndex, survey } };
}

/** The full advice, which also estimates how much of the log is deleted data. That is too much work for a health check. */
export async function spaceViewOf(node: NodeFacade, mayRead: MayRead): Promise<SpaceView> {
  const status = node.status();
  const facts = spaceFactsOf(status, node, mayRead);
  const deletedBytes = isLargeAndUnlimited(facts)
    ? await estimateDeletedBytes(node.streams, status.logBytes ?? 0, plainMessagesOf(facts) > 0)
    : 0;
  return {
    ...spaceAdviceOf({ ...facts, deletedBytes }),
    instead_of_trim: insteadOfTrim(facts),
    start_index: facts.streams?.localStartIndex ?? 0,
    commit_index: status.commitIndex,
  };
}
