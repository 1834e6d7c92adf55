/** Explains why a cluster cannot do what is asked of it. Pure: the node and the command give the same advice. */

import type { ClusterView } from '../../api/cluster.ts';
import { hasMajority } from './clusterSteps.ts';

/** "8001", "8001 and 8002", "8001, 8002 and 8003". */
export const listed = (ids: readonly number[]): string =>
  ids.length < 2 ? ids.join() : `${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`;

/** "node 8001", "nodes 8001 and 8002". */
export const named = (ids: readonly number[]): string => `node${ids.length > 1 ? 's' : ''} ${listed(ids)}`;

/** The voters that are not connected. That includes a voter that has come back with another data folder. */
export const absentVoters = ({ nodes }: ClusterView): readonly number[] => [
  ...new Set(nodes.filter(({ role, is_up }) => role !== 'copies' && !is_up).map(({ id }) => id)),
];

/** Says what to do about the absent voters. `called` is how the reader runs the command. */
export function adviceForAbsent(view: ClusterView, called = 'distributed-log'): string {
  const absent = absentVoters(view);
  const emptied = absent.filter((id) => view.nodes.some((node) => node.id === id && node.is_up));
  const silent = absent.filter((id) => !emptied.includes(id));
  const causes = [
    silent.length > 0 ? `There is no connection to ${named(silent)}.` : '',
    emptied.length > 0 ? `The data folder of ${named(emptied)} is not the one it joined the cluster with.` : '',
  ].filter((cause) => cause !== '');
  const network = silent.length > 0 ? ', or repair the network' : '';
  const advice = `${causes.join(' ')} Start ${absent.length > 1 ? 'each' : 'it'} with its original data folder${network}.`;
  if (hasMajority(view)) {
    const isReplaceable = view.nodes.some(({ role, is_up }) => role === 'copies' && is_up);
    return isReplaceable ? advice : `${advice} If that folder is gone for good, start the node with an empty one.`;
  }
  const [best] = view.nodes
    .filter(({ role, is_up }) => role !== 'copies' && is_up)
    .sort((a, b) => (a.missing ?? 0) - (b.missing ?? 0));
  const survivor = best ? `node ${best.id}` : 'a node that still has its folder';
  return `No majority of the voters is connected. ${advice} If those folders are gone for good, stop ${survivor} and run on its machine: ${called} rescue FOLDER`;
}

/** Why a node does not vote, by the code of its problem. */
export const learnerCauses = {
  IDENTITY_LOST:
    'The cluster knows this node with another data folder, so it does not vote. If you still have the original folder, start the node with it.',
  NOT_A_VOTER: 'This node is not one of the voters, which may be intentional.',
};
export const isLearnerCode = (code: string | null): code is keyof typeof learnerCauses =>
  code !== null && Object.hasOwn(learnerCauses, code);
export const learnerWithoutLeader = 'It cannot replicate the log until it reaches a leader.';
