/**
 * Trims the newest end of the diagram. Nodes report at different times, up to one view apart, so an arrow whose other end has not
 * been reported yet would dangle. Pure.
 *
 * We show events only up to the time that all nodes have reported. A node that has been silent for `patienceMs` may be dead, so
 * we do not wait for it.
 */
import type { NodeId } from '../../protocol/epoch.ts';
import type { Traced } from './record.ts';

export const patienceMs = 600;

/** When a node last reported, by the page's clock and by its own. */
export interface LastReport {
  readonly madeAtMs: number;
  readonly wallMs: number;
}
type Lanes = ReadonlyMap<NodeId, readonly Traced[]>;

export function reportedByAll(lanes: Lanes, lastReports: ReadonlyMap<NodeId, LastReport>): Lanes {
  const made = [...lastReports.values()].map(({ madeAtMs }) => madeAtMs);
  const newest = Math.max(...made);
  const until = Math.min(...made.filter((at) => at >= newest - patienceMs));
  return new Map(
    [...lanes].map(([node, events]) => {
      const { wallMs = 0, madeAtMs = until } = lastReports.get(node) ?? {};
      const ahead = madeAtMs - until;
      return [node, ahead > 0 ? events.filter((event) => event.wallMs <= wallMs - ahead) : events];
    }),
  );
}
