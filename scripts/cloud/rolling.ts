/**
 * Decides the order of a rolling restart, and when a node is done. Pure: update.ts carries it out.
 *
 * - The leader goes last. Otherwise leadership could move at every step, and writes would wait each time. A node without a VM
 *   goes first.
 * - A node is done when it has restarted, is healthy, has everything that the leader had committed when we asked, and receives
 *   requests again.
 * - No restart begins while a node is missing, because with one more node down there might be no majority.
 * - A node with an empty disk is a learner, and counts as missing until an operator makes it a voter.
 */
import { isLost } from './discover.ts';
import type { ReportedStatus } from './nodeWords.ts';
import { lagOf, leaderAmong, type Seen } from './outputs.ts';

/** The next node to restart: one without a VM, then the follower with the lowest id, and finally the leader. */
export function nextOf(seen: readonly Seen[], done: ReadonlySet<number>): number | undefined {
  const left = seen.map(({ machine }) => machine).filter(({ place }) => !done.has(place.id));
  const leader = leaderAmong(seen);
  const next = left.find(isLost) ?? left.find(({ place }) => place.id !== leader) ?? left[0];
  return next?.place.id;
}

/** Whether the node is a learner. */
const hasNoVote = ({ nodeId, cluster }: ReportedStatus): boolean =>
  cluster?.nodes.some(({ id, role, is_up }) => id === nodeId && role === 'copies' && is_up) ?? false;

/** Why the node is not done, or undefined if it is. If `bootBefore` is null, the node does not need to have restarted. */
export function unfinished(seen: readonly Seen[], id: number, bootBefore: string | null): string | undefined {
  const words = seen.find(({ machine }) => machine.place.id === id)?.words;
  if (words === undefined || typeof words === 'string') return words ?? 'it was not found';
  if (bootBefore !== null && words.boot === bootBefore) return 'it has not restarted yet';
  if (words.health !== 'healthy' && !hasNoVote(words)) return `its health is ${words.health}`;
  if (words.awaitsUpgrade) return 'it takes no writes in this log format; run distributed-log upgrade';
  const lag = lagOf(seen, words);
  if (lag === null) return 'its lag is unknown';
  return lag > 0 ? `it is ${lag} entries behind` : undefined;
}

/** Why the load balancer is not using the node yet. It takes half a minute to notice that a node is back. */
export function unserved(seen: readonly Seen[], id: number): string | undefined {
  const balancer = seen.find(({ machine }) => machine.place.id === id)?.balancer;
  return balancer === 'HEALTHY' ? undefined : `the load balancer reports it as ${balancer?.toLowerCase()}`;
}
/** A load balancer that does not exist, or finds no node healthy, is ignored. */
export const isBalanced = (seen: readonly Seen[]): boolean => seen.some(({ balancer }) => balancer === 'HEALTHY');

/** The reasons not to restart another node. Skips `except`, whose turn it is, and nodes without a VM, which are created first. */
export const obstacles = (seen: readonly Seen[], except?: number): readonly string[] =>
  seen
    .filter(({ machine }) => !isLost(machine) && machine.place.id !== except)
    .flatMap(({ machine: { place }, words }) => {
      const why =
        unfinished(seen, place.id, null) ??
        (typeof words === 'object' && hasNoVote(words) ? 'it has copied the log but does not vote' : undefined) ??
        (isBalanced(seen) ? unserved(seen, place.id) : undefined);
      return why === undefined ? [] : [`${place.name}: ${why}`];
    });
