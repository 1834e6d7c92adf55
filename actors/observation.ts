/**
 * The types of a view, which is what the dashboard shows of a node. Each node builds its own view, at most ten times per second
 * and only while it is being watched. Peers request it with WATCH and receive it as VIEW, so that any node's dashboard can show
 * the whole cluster.
 *
 * - Views are for display only. No protocol decision depends on them.
 * - Losing a view is harmless. Numbers are absolute, not deltas. The lists of messages and trace events hold what is new since
 *   the previous view, with a count of what was left out. The event history is sent in full every few seconds, and each view in
 *   between has all events since then.
 * - Every list is bounded, and a view takes at most `maxViewBytes` as JSON.
 */
import type { Fitness } from '../protocol/election/fitness.ts';
import type { Epoch, Lamport, NodeId } from '../protocol/epoch.ts';
import type { FrameKind } from '../protocol/formats/frames.ts';
import type { ArchiveProgress, BlockedTrim, PeerStatus, Role } from './status.ts';

export { maxOneOf, maxViewBytes, type Wanted } from '../protocol/formats/watching.ts';

export const viewEveryMs = 100;
/** How long a WATCH is valid. A node that wants to keep watching renews it before then. */
export const watchMs = 3000;
export const maxShownMessages = 50;
export const maxShownBytes = 200;
export const maxTraceEvents = 200;
export const maxNodeEvents = 100;
/** The most links in a view. Voters are listed first. */
export const maxLinks = 16;

export interface NodeView {
  readonly node: NodeId;
  /** The node's boot number, and the view's sequence number within that boot. */
  readonly boot: number;
  readonly seq: number;
  /** That node's time in milliseconds since 1970, for display only. If its clock is wrong, this is the agreed time (R101). */
  readonly wallMs: number;
  readonly status: StatusView;
  readonly links: readonly LinkView[];
  readonly metrics: MetricsView;
  /** The event history: up to 100 elections, leader changes and faults, newest last. It has all events or only the new ones. */
  readonly story: readonly EventView[];
  readonly messages: {
    /** The number of messages committed since the previous view, including those not shown. */
    readonly count: number;
    readonly shown: readonly MessageView[];
  };
  /** The trace and the actors are included only on request. */
  readonly trace?: { readonly oneOf: number; readonly dropped: number; readonly events: readonly TraceEvent[] };
  readonly actors?: readonly ActorView[];
}

/** A view and the time since it arrived. The age of this node's own view is 0. */
export interface SeenView {
  readonly ageMs: number;
  readonly view: NodeView;
}

export interface StatusView {
  readonly role: Role;
  readonly leader: NodeId | null;
  readonly epoch: Epoch;
  readonly lamport: Lamport;
  readonly lastIndex: number;
  readonly durableIndex: number;
  readonly commitIndex: number;
  readonly lastId: number;
  readonly uptimeSeconds: number;
  readonly diskFull: boolean;
  readonly diskUsed: number | null;
  /** The problem that keeps the node from voting, or null. */
  readonly trouble: string | null;
  /** The log's id, or null while it has no committed entry. */
  readonly log: string | null;
  /** Only a node with `ARCHIVE_URL` has this. */
  readonly archive?: ArchiveProgress;
  /** Only a leader that has given up a trim has this. */
  readonly blockedTrim?: BlockedTrim;
  /** Only a node that is sick or recovering has this. */
  readonly fitness?: Fitness;
  /** Present only while the voters' clocks disagree, and nothing tells which is right. */
  readonly clocksApartMs?: number;
}
export interface LinkView {
  readonly peer: NodeId;
  readonly link: PeerStatus['link'];
  readonly up: boolean;
  readonly rttMs: number | null;
  /** How many entries the peer is behind this node. Only a leader knows this. */
  readonly lag: number | null;
  /** How long the peer has been behind. */
  readonly lagMs: number | null;
  /** Present only if the peer is sick or recovering. */
  readonly fitness?: Fitness;
  /** Why the connection last failed, or null. */
  readonly error: string | null;
}
export interface MetricsView extends TrafficView {
  readonly violations: number;
  readonly elections: number;
  readonly averageMs: number;
  readonly p95Ms: number;
  /** The messages of named streams. The view's own counts are of plain messages. */
  readonly streams: TrafficView;
}
export interface TrafficView {
  readonly sent: number;
  readonly received: number;
  readonly perSecond: number;
}
/** The values of `EventView.event`. For a value that it does not know, the dashboard shows the English text in `words`. */
const nodeEventNames = [
  'started',
  'joined',
  'campaigns',
  'promises',
  'adopts',
  'leads',
  'follows',
  'lost the leader',
  'hands over',
  'handover failed',
  'steps down',
  'connected',
  'cut',
  'refused',
  'damaged',
  'healed',
  'lost log',
  'lost identity',
  'mismatch',
  'disk full',
  'disk nearly full',
  'disk has room',
  'sick',
  'recovering',
  'fit',
  'violation',
  'failed',
] as const;
export type NodeEventName = (typeof nodeEventNames)[number];
/** Why a node lost its leader, as far as it knows. */
export type Loss = 'closed' | 'silent' | 'handed over' | 'stepped down' | 'renewed';
/** The new leader's summary of its election. */
export interface ElectionView {
  readonly promisedBy: readonly NodeId[];
  /** The previous leader, why it was lost, and how long there was none. Null if this node knew no earlier leader. */
  readonly lost: NodeId | null;
  readonly why: Loss | null;
  readonly leaderlessMs: number | null;
}
export interface EventView {
  readonly wallMs: number;
  readonly lamport: Lamport;
  readonly event: string;
  readonly words: string;
  readonly epoch: Epoch;
  readonly leader: NodeId | null;
  /** Set on `leads` events. */
  readonly election?: ElectionView;
}
export interface MessageView {
  readonly id: number;
  readonly lamport: Lamport;
  readonly origin: NodeId;
  readonly seen: number;
  readonly physicalSeconds: number;
  /** The start of the message, up to `maxShownBytes`. It must be rendered as text, never as markup. */
  readonly content: string;
  readonly bytes: number;
  readonly violation: boolean;
}

/** One event of the space-time diagram (Lamport 1978), recorded where it happens. */
export interface TraceEvent {
  /** A sequence number within the node's boot. Events that are left out use up a number too, so gaps are visible. */
  readonly seq: number;
  readonly lamport: Lamport;
  readonly wallMs: number;
  readonly kind: 'send' | 'receive' | 'local';
  /** The kind of frame or, for a local event, its name in the event history or `commits`. */
  readonly what: FrameKind | string;
  readonly group: 'election' | 'replication' | 'client' | 'fault';
  /** Identifies a frame, and is the same at both ends: `<from>><to>:<Lamport time when sent>`. */
  readonly frame?: string;
  readonly peer?: NodeId;
  /** The ids of the first and last message that the event concerns. */
  readonly ids?: readonly [number, number];
  readonly epoch?: Epoch;
  readonly violation?: boolean;
}

/** Whether an event is about an election or a fault. Other traffic must not displace it. */
export const isRare = ({ group, violation }: TraceEvent): boolean =>
  (group !== 'replication' && group !== 'client') || violation === true;

/** Sorts the events of one boot, and drops those that were repeated. */
export const inOrder = (events: readonly TraceEvent[]): TraceEvent[] =>
  events.toSorted((a, b) => a.seq - b.seq).filter(({ seq }, at, sorted) => seq !== sorted[at - 1]?.seq);

export interface ActorView {
  /** The actor's system id, such as `election` or `link:2`. */
  readonly id: string;
  readonly parent: string | null;
  /** The ids of a statechart's active states, as in `ChartView`. Absent for a service actor. */
  readonly states?: readonly string[];
  /** The actor's metrics: a few key values from its state, by name. */
  readonly figures: Readonly<Record<string, number | string | boolean | null>>;
  readonly events: number;
  readonly perSecond: number;
  /** Up to 8 of the most recent kinds of events, each listed once, newest last. */
  readonly last: readonly (Repeated & { readonly event: string; readonly from: string | null })[];
  /** A statechart's most recent transitions between leaf states, newest last. */
  readonly changes?: readonly (Repeated & { readonly event: string; readonly from: string; readonly to: string })[];
}
interface Repeated {
  /** When it last happened. */
  readonly wallMs: number;
  /** How often it has happened since counting began. */
  readonly times: number;
  /** The value of `events` when it last happened, which orders the entries of both lists. */
  readonly number: number;
}

/** A statechart as data, from which the dashboard draws it. */
export interface ChartView {
  /** The id of the machine, not of an actor. For example, all links share one chart. */
  readonly id: string;
  /** A hash of the other fields, used to detect a drawing that was made for another version of the chart. */
  readonly hash: string;
  readonly states: readonly ChartState[];
  readonly edges: readonly ChartEdge[];
}
export interface ChartState {
  readonly id: string;
  readonly parent: string | null;
  readonly label: string;
  readonly type: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  readonly initial: boolean;
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly invokes: readonly string[];
}
export interface ChartEdge {
  readonly id: string;
  readonly from: string;
  /** Null for an internal transition. */
  readonly to: string | null;
  /** The event's name, or a label such as `always` or `after 300 ms`. */
  readonly event: string;
  readonly guard: string | null;
  readonly actions: readonly string[];
}
