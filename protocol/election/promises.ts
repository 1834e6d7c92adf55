/** Decides whether a candidate's promises (votes) win the election (R4, R29). */

import { comparePositions, type NodeId, type Position } from '../epoch.ts';
import type { Configuration, Incarnation } from '../membership/configuration.ts';

/** One node's promise: its disk, the end of its log, and the configuration according to that log (R29). */
export interface PromiseGiven {
  readonly disk: Incarnation;
  readonly position: Position;
  readonly configuration: Configuration;
}

/**
 * A candidate wins if it is a voter in the best log's configuration and a majority of those voters have promised. If not, that
 * log's promise is ignored as if it had been lost, since the remaining nodes may form a majority on their own. Returns the node
 * with the winning log, or undefined if the candidate has not won.
 */
export function winnerAmong(
  promises: ReadonlyMap<NodeId, PromiseGiven>,
  self: NodeId,
): { readonly id: NodeId; readonly position: Position } | undefined {
  const own = promises.get(self);
  if (!own) return undefined;
  const ownFirst = (id: NodeId): number => (id === self ? 0 : 1);
  const ranked = [...promises]
    .filter(([, { position }]) => comparePositions(position, own.position) >= 0)
    .sort(([a, one], [b, other]) => comparePositions(other.position, one.position) || ownFirst(a) - ownFirst(b));
  for (const [id, { position, configuration }] of ranked) {
    const hasPromised = (voter: { readonly id: NodeId; readonly disk: Incarnation }): boolean => {
      const its = promises.get(voter.id);
      return its?.disk === voter.disk && comparePositions(its.position, position) <= 0;
    };
    if (configuration.hasVoter(self, own.disk) && configuration.decides(hasPromised)) return { id, position };
  }
  return undefined;
}
