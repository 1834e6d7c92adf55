/** The monitoring data of one boot of a node. It is created before the actors, which write to it directly, without events. */

import type { NodeId } from '../../protocol/epoch.ts';
import type { Ports } from '../ports.ts';
import { ActorCounts } from './actorCounts.ts';
import { EventHistory, type Standing } from './eventHistory.ts';
import { Trace } from './trace.ts';

export interface NodeRecord {
  readonly history: EventHistory;
  readonly trace: Trace;
  readonly counts: ActorCounts;
}

export function makeRecord(self: NodeId, ports: Ports, standing: () => Standing): NodeRecord {
  const trace = new Trace(self, ports.wallClock);
  const history = new EventHistory(self, ports, standing, (view, group) => {
    if (trace.isOn) trace.noteEvent(view, group);
  });
  return { history, trace, counts: new ActorCounts(ports.wallClock) };
}
