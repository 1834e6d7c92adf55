/**
 * The members of a view, which is what the dashboard shows of a node. Each node builds its own view, at most ten times per second
 * and only while it is being watched. Peers request it with WATCH and receive it as VIEW, so that any node's dashboard can show
 * the whole cluster.
 *
 * - Views are for display only. No protocol decision depends on them.
 * - Losing a view is harmless. Numbers are absolute, not deltas. The lists of messages and trace events hold what is new since
 *   the previous view, with a count of what was left out. The event history is sent in full every few seconds, and each view in
 *   between has all events since then.
 * - Every list is bounded, and a view takes at most `maxViewBytes` as JSON.
 * - A malformed view would break the dashboard, so each type comes from the guard that checks a peer's view.
 */

import type { Fitness } from '../protocol/election/fitness.ts';
import {
  anyOf,
  bool,
  dictionary,
  type Guard,
  type Guarded,
  list,
  maybe,
  number,
  oneOf,
  orNull,
  pair,
  record,
  text,
  whole,
} from '../protocol/formats/guards.ts';
import type { ArchiveProgress } from './status.ts';
import { roles } from './status.ts';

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

/** These limits are far above what a real node has. */
const maxActors = 100;
const maxStates = 50;
const maxActorMetrics = 50;
const maxLast = 8;

/** These three are checked only as far as the dashboard needs, so that a newer release can add causes. */
const fitness = record({ state: text, cause: text }) as Guard<Fitness>;
const archiveError = record({ kind: text, message: text }) as Guard<NonNullable<ArchiveProgress['error']>>;
const loss = text as Guard<Loss>;

const statusView = record({
  role: oneOf(...roles),
  leader: orNull(whole),
  epoch: whole,
  lamport: whole,
  lastIndex: whole,
  durableIndex: whole,
  commitIndex: whole,
  lastId: whole,
  uptimeSeconds: number,
  diskFull: bool,
  diskUsed: orNull(number),
  /** The problem that keeps the node from voting, or null. */
  trouble: orNull(text),
  /** The log's id, or null while it has no committed entry. */
  log: orNull(text),
  /** Only a node with `ARCHIVE_URL` has this. */
  archive: maybe(record({ lagSeconds: orNull(number), error: orNull(archiveError) })),
  /** Only a leader that has given up a trim has this. */
  blockedTrim: maybe(record({ cause: oneOf('noRoom', 'smallLog'), streamId: whole, neededBytes: maybe(whole) })),
  /** Only a node that is sick or recovering has this. */
  fitness: maybe(fitness),
  /** Present only while the voters' clocks disagree, and nothing tells which is right. */
  clocksApartMs: maybe(number),
});
export type StatusView = Guarded<typeof statusView>;

const linkView = record({
  peer: whole,
  link: oneOf('down', 'dialling', 'greeting', 'up', 'waiting'),
  up: bool,
  rttMs: orNull(number),
  /** How many entries the peer is behind this node. Only a leader knows this. */
  lag: orNull(whole),
  /** How long the peer has been behind. */
  lagMs: orNull(number),
  /** Present only if the peer is sick or recovering. */
  fitness: maybe(fitness),
  /** Why the connection last failed, or null. */
  error: orNull(text),
});
export type LinkView = Guarded<typeof linkView>;

const traffic = { sent: whole, received: whole, perSecond: number };
const metricsView = record({
  ...traffic,
  violations: whole,
  elections: whole,
  averageMs: number,
  p95Ms: number,
  /** The messages of named streams. The view's own counts are of plain messages. */
  streams: record(traffic),
});
export type MetricsView = Guarded<typeof metricsView>;
export type TrafficView = MetricsView['streams'];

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
const electionView = record({
  promisedBy: list(whole, maxLinks + 1),
  /** The previous leader, why it was lost, and how long there was none. Null if this node knew no earlier leader. */
  lost: orNull(whole),
  why: orNull(loss),
  leaderlessMs: orNull(number),
});
export type ElectionView = Guarded<typeof electionView>;

const eventView = record({
  wallMs: number,
  lamport: whole,
  event: text,
  words: text,
  epoch: whole,
  leader: orNull(whole),
  /** Set on `leads` events. */
  election: maybe(electionView),
});
export type EventView = Guarded<typeof eventView>;

const messageView = record({
  id: whole,
  lamport: whole,
  origin: whole,
  seen: whole,
  physicalSeconds: number,
  /** The start of the message, up to `maxShownBytes`. It must be rendered as text, never as markup. */
  content: text,
  bytes: whole,
  violation: bool,
});
export type MessageView = Guarded<typeof messageView>;

/** One event of the space-time diagram (Lamport 1978), recorded where it happens. */
const traceEvent = record({
  /** A sequence number within the node's boot. Events that are left out use up a number too, so gaps are visible. */
  seq: whole,
  lamport: whole,
  wallMs: number,
  kind: oneOf('send', 'receive', 'local'),
  /** The kind of frame or, for a local event, its name in the event history or `commits`. */
  what: text,
  group: oneOf('election', 'replication', 'client', 'fault'),
  /** Identifies a frame, and is the same at both ends: `<from>><to>:<Lamport time when sent>`. */
  frame: maybe(text),
  peer: maybe(whole),
  /** The ids of the first and last message that the event concerns. */
  ids: maybe(pair(whole, whole)),
  epoch: maybe(whole),
  violation: maybe(bool),
});
export type TraceEvent = Guarded<typeof traceEvent>;

/** Whether an event is about an election or a fault. Other traffic must not displace it. */
export const isRare = ({ group, violation }: TraceEvent): boolean =>
  (group !== 'replication' && group !== 'client') || violation === true;

/** Sorts the events of one boot, and drops those that were repeated. */
export const inOrder = (events: readonly TraceEvent[]): TraceEvent[] =>
  events.toSorted((a, b) => a.seq - b.seq).filter(({ seq }, at, sorted) => seq !== sorted[at - 1]?.seq);

const repeatedEvent = {
  event: text,
  /** When it last happened. */
  wallMs: number,
  /** How often it has happened since counting began. */
  times: whole,
  /** The value of `events` when it last happened, which orders the entries of both lists. */
  number: whole,
};

const actorView = record({
  /** The actor's system id, such as `election` or `link:2`. */
  id: text,
  parent: orNull(text),
  /** The ids of a statechart's active states, as in `ChartView`. Absent for a service actor. */
  states: maybe(list(text, maxStates)),
  /** The actor's metrics: a few key values from its state, by name. */
  figures: dictionary(orNull(anyOf(number, text, bool)), maxActorMetrics),
  events: whole,
  perSecond: number,
  /** The most recent kinds of events, each listed once, newest last. */
  last: list(record({ ...repeatedEvent, from: orNull(text) }), maxLast),
  /** A statechart's most recent transitions between leaf states, newest last. */
  changes: maybe(list(record({ ...repeatedEvent, from: text, to: text }), maxLast)),
});
export type ActorView = Guarded<typeof actorView>;

export const isNodeView = record({
  node: whole,
  /** The node's boot number, and the view's sequence number within that boot. */
  boot: whole,
  seq: whole,
  /** That node's time in milliseconds since 1970, for display only. If its clock is wrong, this is the agreed time (R101). */
  wallMs: number,
  status: statusView,
  links: list(linkView, maxLinks),
  metrics: metricsView,
  /** The event history: elections, leader changes and faults, newest last. It has all events or only the new ones. */
  story: list(eventView, maxNodeEvents),
  /** `count` is the number of messages committed since the previous view, including those not shown. */
  messages: record({ count: whole, shown: list(messageView, maxShownMessages) }),
  /** The trace and the actors are included only on request. */
  trace: maybe(record({ oneOf: whole, dropped: whole, events: list(traceEvent, maxTraceEvents) })),
  actors: maybe(list(actorView, maxActors)),
});
export type NodeView = Guarded<typeof isNodeView>;

/** A view and the time since it arrived. The age of this node's own view is 0. */
export interface SeenView {
  readonly ageMs: number;
  readonly view: NodeView;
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
