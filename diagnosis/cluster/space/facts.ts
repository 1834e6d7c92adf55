/** Gathers from a node the facts that the advice about disk space is based on. */
import { isError, type NodeFacade } from '../../../actors/facade.ts';
import type { NodeStatus } from '../../../actors/status.ts';
import type { SpaceView } from '../../../api/spaceShapes.ts';
import { viewOf } from '../clusterView.ts';
import {
  deletedAdviceOf,
  insteadOfTrim,
  isLargeAndUnlimited,
  plainMessagesOf,
  type SpaceFacts,
  spaceAdviceOf,
} from './advice.ts';
import { compactionViewOf } from './compaction.ts';
import { estimateDeletedBytes } from './deletedBytes.ts';
import type { MayRead } from './keptPrefixes.ts';
import { surveyOf } from './survey.ts';
import { warningOfDeleted } from './words.ts';

export function spaceFactsOf(status: NodeStatus, node: NodeFacade, mayRead: MayRead): SpaceFacts {
  const facts = { status, cluster: viewOf(node.cluster()), mayRead };
  const view = node.streams.view();
  if (isError(view)) return { ...facts, streams: null };
  const { table, commitIndex, localStartIndex } = view;
  const survey = () => surveyOf(table, status.uptimeSeconds);
  return { ...facts, streams: { table, commitIndex, localStartIndex, survey } };
}

async function withDeletedBytes(facts: SpaceFacts, node: NodeFacade): Promise<SpaceFacts> {
  const { status } = facts;
  const logBytes = status.logBytes ?? 0;
  const deletedBytes = await estimateDeletedBytes(node.streams, logBytes, plainMessagesOf(facts) > 0);
  // Compaction counts all that it has not sampled as live, which includes the whole of the newest file.
  const compaction = status.compaction && {
    ...status.compaction,
    liveBytes: Math.min(status.compaction.liveBytes, logBytes - deletedBytes),
  };
  return { ...facts, status: { ...status, compaction }, deletedBytes };
}

/** The warning about deleted data, which names no stream. Unlike the full advice, it is also given while the disk is nearly full. */
export async function deletedWarningAt(node: NodeFacade, isEmbedded: boolean): Promise<string | undefined> {
  const facts = spaceFactsOf(node.status(), node, () => false);
  if (!isLargeAndUnlimited(facts)) return undefined;
  const hold = compactionViewOf(facts.status)?.held_back;
  const deleted = deletedAdviceOf(await withDeletedBytes(facts, node));
  return deleted && hold ? warningOfDeleted(deleted, hold, isEmbedded) : undefined;
}

/** The full advice, which also estimates how much of the log is deleted data. That is too much work for a health check. */
export async function spaceViewOf(node: NodeFacade, mayRead: MayRead): Promise<SpaceView> {
  const status = node.status();
  const facts = spaceFactsOf(status, node, mayRead);
  return {
    ...spaceAdviceOf(await withDeletedBytes(facts, node)),
    instead_of_trim: insteadOfTrim(facts),
    start_index: facts.streams?.localStartIndex ?? 0,
    commit_index: status.commitIndex,
  };
}
