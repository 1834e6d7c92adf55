/**
 * Finds the periods in which a node was down, so that the diagram does not draw a solid line through them. Pure.
 *
 * A node is down from its last sign of life until it restarts, or until now. On the Lamport axis the absence ends when its clock
 * next advances, because until then it knows nothing of what the others did in the meantime.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import { endOfLife, lastHeard, type Moment, mergeTimeline, type NodeReports, noReports } from './leadership.ts';
import type { Traced } from './record.ts';

/** A null `from` means before the record begins, and a null `to` means until now. */
export interface Absence {
  readonly node: NodeId;
  readonly from: Moment | null;
  readonly to: Moment | null;
}

/** `unheard` holds the nodes that are currently unreachable. */
export function absencesOf(
  lanes: ReadonlyMap<NodeId, readonly Traced[]>,
  unheard: ReadonlySet<NodeId>,
  known: ReadonlyMap<NodeId, NodeReports> = new Map(),
): readonly Absence[] {
  return [...new Set([...lanes.keys(), ...known.keys(), ...unheard])].flatMap((node): Absence[] => {
    const { history, heard } = known.get(node) ?? noReports;
    const timeline = mergeTimeline(node, lanes.get(node) ?? [], history);
    const between = timeline.flatMap(({ isBirth, moment }, i): Absence[] => {
      const from = isBirth ? endOfLife(timeline, i) : null;
      if (from === null) return [];
      const moved = timeline.slice(i).find((one) => one.moment.lamport > from.lamport)?.moment ?? heard ?? moment;
      return [{ node, from, to: { node, lamport: moved.lamport, wallMs: moment.wallMs } }];
    });
    const last = lastHeard(timeline.at(-1)?.moment, heard && { node, ...heard });
    return unheard.has(node) ? [...between, { node, from: last, to: null }] : between;
  });
}
