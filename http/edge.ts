/** What the HTTP routes share: the node, the options and the metrics. Each route picks only the members that it needs. */

import type { NodeFacade } from '../actors/facade.ts';
import type { LogLines } from '../actors/ports.ts';
import type { HealthNeeds } from '../diagnosis/cluster/problems.ts';
import type { IncidentHistory } from '../diagnosis/incidents/incidentHistory.ts';
import type { ClientWarning } from './answer/clientWarning.ts';
import type { FixedAnswer } from './answer/fixedAnswer.ts';
import type { LiveCalls } from './answer/liveCalls.ts';
import type { Access } from './auth/access.ts';
import type { SignOuts } from './auth/signOuts.ts';
import type { Chaos } from './chaos.ts';
import type { WebSockets } from './connections/upgrades.ts';
import type { ClaimQueue } from './groups/claimQueue.ts';
import type { EventLoop } from './health/eventLoop.ts';
import type { GroupMonitor } from './health/groupMonitor.ts';
import type { Readiness } from './health/readiness.ts';
import type { Sickness } from './health/sickness.ts';
import type { Feed } from './live/feed.ts';
import type { Inspector } from './live/inspector.ts';
import type { AdmissionControl } from './load/admissionControl.ts';
import type { AnswerRoom } from './load/answerRoom.ts';
import type { CallMemory } from './load/callMemory.ts';
import type { LimitedReads } from './load/limitedReads.ts';
import type { HttpLimits } from './load/limits.ts';
import type { LiveReaders } from './load/liveReaders.ts';
import type { Turns } from './load/turns.ts';
import type { TailBlocks } from './messages/tailBlocks.ts';
import type { HttpMetrics } from './metrics/httpMetrics.ts';
import type { JobWaits } from './queues/jobWaits.ts';
import type { BodyBudget } from './request/body.ts';
import type { Touches } from './streams/touches.ts';

export interface Edge extends HealthNeeds {
  readonly node: NodeFacade;
  readonly log: LogLines;
  readonly limits: HttpLimits;
  readonly metrics: HttpMetrics;
  readonly eventLoop: EventLoop;
  readonly incidentHistory: IncidentHistory;
  /** Authenticates callers and checks their rights. */
  readonly access: Access;
  readonly signOuts: SignOuts;
  /** Origins (`https://log.example`) whose pages may call this API, and whose host names this node answers to. */
  readonly allowedOrigins: readonly string[];
  /** More host names that this node answers to, in lower case. If there are any, it refuses other names on every address. */
  readonly allowedHosts: readonly string[];
  /** Kills the process immediately. Set only if chaos testing is enabled. */
  readonly kill: (() => void) | undefined;
  /** Injects the other faults. Set only if `kill` is. */
  readonly chaos: Chaos | undefined;
  readonly tailBlocks: TailBlocks;
  readonly touches: Touches;
  readonly claims: ClaimQueue;
  readonly jobWaits: JobWaits;
  readonly groupMonitor: GroupMonitor;
  readonly liveReaders: LiveReaders;
  readonly bodyRoom: BodyBudget;
  readonly callMemory: CallMemory;
  readonly answerRoom: AnswerRoom;
  readonly turns: Turns;
  /** A separate queue for long responses, so that short ones don't wait behind them. */
  readonly longTurns: Turns;
  readonly longReads: LimitedReads;
  readonly liveCalls: LiveCalls;
  readonly sickness: Sickness;
  readonly clientWarning: ClientWarning;
  readonly webSockets: WebSockets;
  /** The open append streams, which are ended on shutdown. */
  readonly streams: Set<{ end(): void; endWithin(ms: number): void }>;
  readonly callSockets: Set<{ readonly hasRevokedCall: boolean; end(): void; terminate(): void }>;
  readonly callWebSockets: WebSockets;
  readonly admission: Pick<AdmissionControl, 'enter' | 'leave'>;
  /** The pages of the API reference that have been built so far. */
  readonly docs: Map<string, FixedAnswer>;
  readonly readiness: Readiness;
  readonly feed: Feed;
  readonly liveSockets: WebSockets;
  readonly inspector: Inspector | undefined;
  /** The directory of the built dashboard. By default it is next to the compiled sources. */
  readonly dashboardFolder: string | undefined;
}
