/** Values that the cluster page derives from the cluster status. Pure. */

import type { ClusterNode, ClusterStatus } from '../../actors/status.ts';
import type { CompactionView } from '../../api/spaceShapes.ts';
import { hasMajority, reasonFor, stepsFor } from '../../diagnosis/cluster/clusterSteps.ts';
import { viewOf } from '../../diagnosis/cluster/clusterView.ts';
import { shrinksToFit } from '../../diagnosis/cluster/space/compaction.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Member } from '../cluster.ts';
import type { Health } from '../health.ts';
import type { clusterWords } from './words.ts';

/** The voters. During a membership change this is the new set: it includes joining nodes but not leaving ones. */
export const votersOf = ({ nodes }: ClusterStatus): readonly ClusterNode[] =>
  nodes.filter(({ role }) => role === 'votes' || role === 'joins');

/** The voters that the serving node cannot reach, although other nodes can. */
export const cutOffIn = (voters: readonly ClusterNode[], members: readonly Member[]): readonly Member[] =>
  members.filter(({ node, heardBy }) => heardBy.length > 0 && voters.some(({ id, isUp }) => id === node && !isUp));

/** What an operator should do next. Each `command` is a subcommand of `distributed-log`. */
export function adviceFor(
  self: NodeId,
  cluster: ClusterStatus,
  members: readonly Member[],
  health: Health,
  w: (typeof clusterWords)['en'],
  compaction?: CompactionView,
): readonly { readonly text: string; readonly command?: string }[] {
  // A node that has just started has not reached its peers yet, which is no reason for a rescue.
  if (health.kind === 'waiting') return [];
  // A node that others can still reach is not lost, so it does not need to be replaced.
  const cutOff = cutOffIn(votersOf(cluster), members);
  if (cutOff.length > 0) return cutOff.map(({ node, heardBy }) => ({ text: w.cutOff(node, self, heardBy.join(', ')) }));
  const silent = votersOf(cluster)
    .flatMap(({ id, isUp }) => (isUp ? [] : id))
    .join(', ');
  const view = viewOf(cluster);
  if (silent && !hasMajority(view)) return [{ text: w.noMajority(silent, self), command: 'rescue FOLDER' }];
  const steps = stepsFor(view, shrinksToFit(view, self, compaction));
  if (steps.length === 0 && silent && !cluster.isChanging) return [{ text: w.lost(silent, self) }];
  return steps.map((step) => ({ text: reasonFor(step, w.steps), command: step.command }));
}

/** Catch-up progress from 0 to 1. It is rounded down, so it is 1 only if no entries are missing. */
export const copiedShare = (missing: number, longest: number): number =>
  longest === 0 ? 1 : Math.max(0, Math.floor((1 - missing / longest) * 100) / 100);
