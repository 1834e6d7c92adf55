/** The monitoring data of one boot of a node. It is created before the actors, which write to it directly, without events. */
import type { Ports } from '../ports.ts';
import type { NodeId } from '../protocol/epoch.ts';
import { ActorCounts } from './actorCounts.ts';
import { EventHistory, type Standing } from './eventHistory.ts';
import { Trace } from './trace.ts';

export interface NodeRecord {
  readonly story: EventHistory;
  readonly trace: Trace;
  readonly counts: ActorCounts;
}

export function makeRecord(self: NodeId, ports: Ports, standing: () => Standing): NodeRecord {
  const trace = new Trace(self, ports.wallClock);
  const story = new EventHistory(self, ports, standing, (told, group) => {
    if (trace.isOn) trace.happened(told, group);
  });
  return { story, trace, counts: new ActorCounts(ports.wallClock) };
}
