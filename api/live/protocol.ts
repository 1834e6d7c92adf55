/**
 * The protocol of the dashboard's feed: JSON messages over the WebSocket `/live`. Version 4.
 *
 * The server sends `hello` once. It holds the complete state, so a reconnect needs nothing else. Then the server sends a `tick`
 * at most ten times a second, with the new views (actors/observation.ts) and their new events.
 *
 * Ticks are never queued. A slow client skips some, loses their messages and trace events, and finds their number in `missed`. It
 * then gets the full event list in `stories`, as does a client that changes its subscription or resumes it.
 *
 * All nodes have the same log, so a peer's view contains only violations and messages that this node does not have yet. A page
 * that shows no messages opts out of them, but still receives violations.
 *
 * A subscription to the trace starts with the events that each node remembers, so an event may arrive more than once.
 *
 * The client sends `want` whenever what it shows changes. A hidden page subscribes to nothing.
 */

import type { ChartView, EventView, NodeView, Wanted } from '../../actors/observation.ts';
import type { ClusterStatus } from '../../actors/status.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { GroupStall } from '../groupStatus.ts';
import type { PackedMessage } from './packedMessages.ts';
import type { PackedEvents } from './packedTrace.ts';

export const liveVersion = 4;
/** The length of the throughput and latency history: one point a second for ten minutes. */
export const historyPoints = 600;
export const historyMessages = 500;
export const historyTraceEvents = 500;

export interface Hello {
  readonly type: 'hello';
  readonly version: number;
  /** The node that serves this page. */
  readonly node: NodeId;
  readonly release: string;
  /** The voters according to the node's PEERS setting. The links in its own view show which nodes it knows now. */
  readonly voters: readonly NodeId[];
  /** What POST /chaos/… and /kill can do here, or null if chaos is disabled. */
  readonly chaos: ChaosOffer | null;
  /** Whether the client may request the internal state of the actors. */
  readonly inspect: boolean;
  /** Whether writes need a token, in which case the page prompts for one. */
  readonly needsToken: boolean;
  /** Set if all calls need a token, so the receiver has already authenticated. */
  readonly signedIn?: true;
  /** The public URLs of the nodes (`https://name`), as far as they are configured on this node. */
  readonly nodeUrls: Readonly<Record<NodeId, string>>;
  readonly application?: Application;
  readonly charts: readonly ChartView[];
  /** Maps actor ids to their statecharts: `link:2` -> `link`. */
  readonly chartOf: Readonly<Record<string, string>>;
  readonly views: readonly SeenView[];
  readonly history: {
    /** One point per second, oldest first. */
    readonly points: readonly PackedPoint[];
    readonly messages: readonly PackedMessage[];
    /** The event history of each node. */
    readonly stories: EventsByNode;
    /** `boot` identifies the run of the node that the events belong to. */
    readonly trace: readonly (readonly [node: NodeId, trace: PackedEvents & { readonly boot: number }])[];
  };
}

/**
 * One second at this node. The leader measures replication latency, so that is null if there were no samples, or if another node
 * was leading while this one had no viewers. Write latency includes writes that are still waiting, and is null without writes.
 */
export type PackedPoint = readonly [
  wallMs: number,
  perSecond: number,
  replicationAverageMs: number | null,
  replicationP95Ms: number | null,
  writeMedianMs?: number | null,
  writeMaxMs?: number | null,
  streamMessagesPerSecond?: number,
];

/** The newest events of each node: at most 200, oldest first. */
export type EventsByNode = readonly (readonly [node: NodeId, events: readonly EventView[]])[];

export interface Tick {
  readonly type: 'tick';
  readonly wallMs: number;
  /** The number of ticks that this client has missed since the last one it received. */
  readonly missed: number;
  /** Only new views. A node that is missing here has reported nothing new. */
  readonly views: readonly SeenView[];
  /** The event histories, for a client that may have missed some events. */
  readonly stories?: EventsByNode;
  readonly chaos?: readonly ActiveFault[];
  /** The cluster as the serving node sees it, sent once a second. */
  readonly cluster?: ClusterStatus;
  /** The newest chart points, sent together with `cluster`. */
  readonly points?: readonly PackedPoint[];
  /** Sent together with `cluster`, unless the node does not know all streams yet. */
  readonly application?: Application;
}

/** The numbers of named streams and consumer groups, and the groups that have stalled. */
export interface Application {
  readonly streams: number;
  readonly groups: number;
  /** The open dead letters of all groups. */
  readonly dead: number;
  /** The groups with streams that have failed twice or more, and are still being retried. */
  readonly failing: readonly { readonly group: string; readonly streams: number }[];
  readonly stalls: readonly (GroupStall & { readonly group: string })[];
}

/** A view, encoded for the dashboard. */
export interface LiveView extends Omit<NodeView, 'messages' | 'trace'> {
  readonly messages: Omit<NodeView['messages'], 'shown'> & { readonly shown: readonly PackedMessage[] };
  readonly trace?: Omit<NonNullable<NodeView['trace']>, 'events'> & PackedEvents;
}
/** A view, and its age when it was forwarded. The serving node's own views arrive with age 0. */
export interface SeenView {
  readonly ageMs: number;
  readonly view: LiveView;
}

export interface ChaosOffer {
  /** Whether there is a supervisor that can also kill, pause and revive the other nodes. */
  readonly supervised: boolean;
  readonly active: readonly ActiveFault[];
}
export interface ActiveFault {
  readonly id: string;
  readonly what: 'pause' | 'cut' | 'killed';
  readonly node: NodeId;
  readonly peer?: NodeId;
  /** When the fault heals by itself, or null if it does not. */
  readonly healsAtWallMs: number | null;
}

export type ToClient = Hello | Tick;

/** A subscription. `everyMs` is 100 to 10,000, or 0 to receive nothing until the next `want`. */
export interface Want extends Wanted {
  readonly type: 'want';
  readonly everyMs: number;
  /** If false, the client receives only the number of messages, and violations. */
  readonly messages?: boolean;
}
