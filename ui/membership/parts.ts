/** Values that the cluster page derives from the cluster status. Pure. */
import type { ClusterNode, ClusterStatus } from '../../actors/status.ts';
import type { Member } from '../cluster.ts';

/** The voters. During a membership change this is the new set: it includes joining nodes but not leaving ones. */
export const votersOf = ({ nodes }: ClusterStatus): readonly ClusterNode[] =>
  nodes.filter(({ role }) => role === 'votes' || role === 'joins');

/** The voters that the serving node cannot reach, although other nodes can. */
export const cutOffIn = (voters: readonly ClusterNode[], members: readonly Member[]): readonly Member[] =>
  members.filter(
    ({ node, standing, heardBy }) =>
      standing === 'unheard' && heardBy.length > 0 && voters.some(({ id, isUp }) => id === node && !isUp),
  );

/** Catch-up progress from 0 to 1. It is rounded down, so it is 1 only if no entries are missing. */
export const copiedShare = (missing: number, longest: number): number =>
  longest === 0 ? 1 : Math.max(0, Math.floor((1 - missing / longest) * 100) / 100);
