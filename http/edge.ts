/** What the HTTP routes share: the node, the options and the metrics. Each route picks only the members that it needs. */

import type { NodeFacade } from '../actors/facade.ts';
import type { LogLines } from '../actors/ports.ts';
import type { LimitedReads } from './answer/limitedReads.ts';
import type { LiveCalls } from './answer/liveCalls.ts';
import type { Access } from './auth/access.ts';
import type { Chaos } from './chaos.ts';
import type { Validity } from './connections/certificate.ts';
import type { Turns } from './connections/turns.ts';
import type { WebSockets } from './connections/upgrades.ts';
import type { ClaimQueue } from './groups/claimQueue.ts';
import type { IncidentHistory } from './incidents/incidentHistory.ts';
import type { Feed } from './live/feed.ts';
import type { Inspector } from './live/inspector.ts';
import type { TailBlocks } from './messages/tailBlocks.ts';
import type { EventLoop } from './metrics/eventLoop.ts';
import type { HttpMetrics } from './metrics/httpMetrics.ts';
import type { BodyBudget } from './request/body.ts';
import type { LiveReaders } from './streams/liveReaders.ts';
import type { Touches } from './streams/touches.ts';

export interface HttpLimits {
  readonly maxConnections: number;
  /** Connections beyond `maxConnections` that still get an error response. Any more are closed without one. */
  readonly maxSurplus: number;
  /** Requests in progress. Above this, admission control stops reading from connections for a while (connections/admissionControl.ts). */
  readonly maxWaiting: number;
  /** How long admission control may hold a connection before rejecting it, and a slow live reader may hold up others. */
  readonly holdMs: number;
  /** Unanswered requests across all connections, not counting live tails and readers. Any more are rejected without being processed. */
  readonly maxRequests: number;
  /** Unanswered requests on one connection. A connection that exceeds this gets an error and is closed. */
  readonly maxPipelined: number;
  /** Total size of all request bodies that are still being received. */
  readonly maxBodyBytes: number;
  /** Live tails (SSE). Each holds a connection and at most one block of messages. */
  readonly maxTails: number;
  /** Live readers of named streams. With the tails, they must leave some of `maxConnections` for writers. */
  readonly maxLiveReaders: number;
  /** Total size of the pieces that live readers are reading or sending (streams/liveReaders.ts). */
  readonly maxLiveBytes: number;
  /** Append streams (WebSockets). Each holds a connection, and buffers that the next three limits bound. */
  readonly maxStreams: number;
  /** Unanswered frames, and their size, at which the node stops reading from a stream. */
  readonly maxStreamFrames: number;
  readonly maxStreamBytes: number;
  /** Size of the answers that a stream's client has not read yet, at which the node stops reading from the stream. */
  readonly maxStreamAnswerBytes: number;
  /** Open dashboards (WebSockets). */
  readonly maxViewers: number;
  /** Size of the updates that a dashboard has not read yet. Above this, it misses updates. */
  readonly maxViewerBytes: number;
  /** Total size of the headers and the URL. */
  readonly maxHeaderBytes: number;
  readonly maxHeaderCount: number;
  readonly maxUrlBytes: number;
  /** Time limit for receiving all headers. */
  readonly headersTimeoutMs: number;
  /** How long a client may stall while it sends a body or reads a response. */
  readonly stallMs: number;
  readonly keepAliveMs: number;
  readonly heartbeatMs: number;
  /** How long a long-poll of a named stream waits for messages. */
  readonly longPollMs: number;
  /** How long clients get to disconnect before the node stops. Those idle for `quietMs` are disconnected at once. */
  readonly leaveMs: number;
  readonly quietMs: number;
  /** How long responses in progress get to finish during shutdown. */
  readonly stopGraceMs: number;
}

export const defaultLimits: HttpLimits = {
  maxConnections: 10_000,
  maxSurplus: 100,
  maxWaiting: 1_024,
  holdMs: 2_000, // A backlog outlasts the overload that caused it by at most this long.
  maxRequests: 8_192,
  maxPipelined: 1_000,
  maxBodyBytes: 256 * 1024 * 1024,
  maxTails: 1_000,
  maxLiveReaders: 7_000,
  maxLiveBytes: 128 * 1024 * 1024,
  maxStreams: 1_000,
  maxStreamFrames: 4_096,
  maxStreamBytes: 4 * 1024 * 1024,
  maxStreamAnswerBytes: 64 * 1024,
  maxViewers: 100,
  maxViewerBytes: 1024 * 1024,
  maxHeaderBytes: 16 * 1024,
  maxHeaderCount: 100,
  maxUrlBytes: 8 * 1024,
  headersTimeoutMs: 10_000,
  stallMs: 30_000,
  keepAliveMs: 65_000, // Longer than the 60 s of common load balancers, so they close first and no request is lost.
  heartbeatMs: 15_000,
  longPollMs: 20_000,
  leaveMs: 2_000,
  quietMs: 1_000,
  stopGraceMs: 3_000,
};

export interface Edge {
  readonly node: NodeFacade;
  readonly log: LogLines;
  readonly limits: HttpLimits;
  readonly metrics: HttpMetrics;
  readonly eventLoop: EventLoop;
  readonly incidentHistory: IncidentHistory;
  /** Authenticates callers and checks their rights. */
  readonly access: Access;
  /** Origins (`https://log.example`) whose pages may call this API, and whose host names this node answers to. */
  readonly allowedOrigins: readonly string[];
  /** Kills the process immediately. Set only if chaos testing is enabled. */
  readonly kill: (() => void) | undefined;
  /** Injects the other faults. Set only if `kill` is. */
  readonly chaos: Chaos | undefined;
  readonly tailBlocks: TailBlocks;
  readonly touches: Touches;
  readonly claims: ClaimQueue;
  readonly liveReaders: LiveReaders;
  readonly bodyRoom: BodyBudget;
  readonly turns: Turns;
  /** A separate queue for long responses, so that short ones don't wait behind them. */
  readonly longTurns: Turns;
  readonly longReads: LimitedReads;
  readonly liveCalls: LiveCalls;
  readonly webSockets: WebSockets;
  /** The open append streams, which are ended on shutdown. */
  readonly streams: Set<{ end(): void; endWithin(ms: number): void }>;
  readonly feed: Feed;
  readonly liveSockets: WebSockets;
  readonly inspector: Inspector | undefined;
  /** The directory of the built dashboard. By default it is next to the compiled sources. */
  readonly dashboardFolder: string | undefined;
  openConnections(): number;
  /** The validity of the HTTPS certificate in use; null without HTTPS. */
  certificateValidity(): Validity | null;
  /** Peers whose handshake recently failed because their cluster secret differs from ours. */
  wrongSecretWith(): readonly number[];
}
