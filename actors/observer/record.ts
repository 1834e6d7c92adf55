/** The monitoring data of one boot of a node. It is created before the actors, which write to it directly, without events. */

import type { NodeId } from '../../protocol/epoch.ts';
import { LogTap } from '../logTap.ts';
import type { LogLines, Ports } from '../ports.ts';
import { ActorCounts } from './actorCounts.ts';
import { EventHistory, type Standing } from './eventHistory.ts';
import { Trace } from './trace.ts';

export interface NodeRecord {
  /** The logger for the node's actors. It also feeds the history. */
  readonly log: LogLines;
  readonly history: EventHistory;
  readonly trace: Trace;
  readonly counts: ActorCounts;
}

export function makeRecord(self: NodeId, ports: Ports, standing: () => Standing, showsActors = false): NodeRecord {
  const trace = new Trace(self, ports.wallClock, standing);
  const history = new EventHistory(self, ports.wallClock, standing, (view, group) => trace.noteEvent(view, group));
  const log = new LogTap(ports.log, (event, message, fields) => history.note(event, message, fields));
  return { log, history, trace, counts: new ActorCounts(ports.wallClock, showsActors) };
}
