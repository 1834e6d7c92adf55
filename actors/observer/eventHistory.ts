/**
 * The node's newest events about elections, leaders and faults, for the dashboard. They come from its log lines (actors/logTap.ts).
 * It always records, and keeps the newest `maxNodeEvents` events.
 *
 * Each event has its Lamport time and its text, and travels to the peers in the node's view. The incident history
 * (diagnosis/incidents/incidentHistory.ts) keeps neither: it stores the figures of other events on disk, for a week.
 */

import type { Epoch, Lamport, NodeId } from '../../protocol/epoch.ts';
import {
  type ElectionView,
  type EventView,
  maxNodeEvents,
  type NodeEventName,
  type TraceEvent,
} from '../observation.ts';
import type { LogFields, WallClock } from '../ports.ts';

/** The maximum length of an event's text, in characters. Some messages include a stack trace. */
const maxWords = 300;

/** The node's current Lamport time, epoch and leader. */
export interface Standing {
  readonly lamport: Lamport;
  readonly epoch: Epoch;
  readonly leader: NodeId | null;
}
export type Group = TraceEvent['group'];

interface EventKind {
  readonly event: NodeEventName;
  readonly group: 'election' | 'fault';
}
const election = (event: NodeEventName): EventKind => ({ event, group: 'election' });
const fault = (event: NodeEventName): EventKind => ({ event, group: 'fault' });
/** Maps log events to their names in the event history. */
const eventKinds: ReadonlyMap<string, EventKind> = new Map([
  ['node_started', fault('started')],
  ['cluster_joined', fault('joined')],
  ['election_started', election('campaigns')],
  ['promise_given', election('promises')],
  ['log_adopting', election('adopts')],
  ['leader_elected', election('follows')],
  ['leader_lost', election('lost the leader')],
  ['handover_started', election('hands over')],
  ['handover_failed', election('handover failed')],
  ['leader_stepped_down', election('steps down')],
  ['peer_connected', fault('connected')],
  ['peer_disconnected', fault('cut')],
  ['peer_refused', fault('refused')],
  ['log_damaged', fault('damaged')],
  ['log_healed', fault('healed')],
  ['log_lost', fault('lost log')],
  ['memory_lost_everywhere', fault('lost log')],
  ['two_processes', fault('refused')],
  ['identity_lost', fault('lost identity')],
  ['config_mismatch', fault('mismatch')],
  ['disk_full', fault('disk full')],
  ['disk_nearly_full', fault('disk nearly full')],
  ['disk_has_room', fault('disk has room')],
  ['node_sick', fault('sick')],
  ['node_recovering', fault('recovering')],
  ['node_fit', fault('fit')],
  ['causality_violation', fault('violation')],
  ['node_failed', fault('failed')],
]);

const electionIn = ({ promisedBy, lost, why, leaderlessMs }: LogFields): ElectionView =>
  ({
    promisedBy: promisedBy ?? [],
    lost: lost ?? null,
    why: why ?? null,
    leaderlessMs: leaderlessMs ?? null,
  }) as ElectionView;

export class EventHistory {
  readonly #self: NodeId;
  readonly #wallClock: WallClock;
  readonly #standing: () => Standing;
  readonly #onEvent: (view: EventView, group: Group) => void;
  readonly #events: EventView[] = [];
  #total = 0;
  readonly #connected = new Set<NodeId>();
  /** Why each peer was last refused. A refused peer keeps retrying, and only a new reason is recorded. */
  readonly #refusals = new Map<NodeId, string>();
  /** Why each peer's last established connection broke. */
  readonly #breaks = new Map<NodeId, string>();
  /** The error to show for each peer: why it is not connected or, if it is, why its previous connection broke. */
  readonly errors = new Map<NodeId, string>();

  constructor(
    self: NodeId,
    wallClock: WallClock,
    standing: () => Standing,
    onEvent: (view: EventView, group: Group) => void,
  ) {
    this.#self = self;
    this.#wallClock = wallClock;
    this.#standing = standing;
    this.#onEvent = onEvent;
  }

  get events(): readonly EventView[] {
    return [...this.#events];
  }
  /** The number of events since boot, including those that are no longer kept. */
  get total(): number {
    return this.#total;
  }
  /** Returns the events after the first `count` ones, as far as they are still kept. */
  since(count: number): readonly EventView[] {
    const fresh = Math.min(this.#events.length, this.#total - count);
    return this.#events.slice(this.#events.length - fresh);
  }

  /** Records a log line, if it is about one of the events that the history keeps. */
  note(event: string, message: string, fields?: LogFields): void {
    const entry = eventKinds.get(event);
    if (!entry || !this.#isNews(event, message, fields)) return;
    const isOwn = event === 'leader_elected' && fields?.leader === this.#self;
    const view = {
      ...this.#standing(),
      wallMs: this.#wallClock.now(),
      event: isOwn ? 'leads' : entry.event,
      words: message.slice(0, maxWords),
      ...(isOwn && { election: electionIn(fields) }),
    };
    this.#events.push(view);
    this.#total++;
    if (this.#events.length > maxNodeEvents) this.#events.shift();
    this.#onEvent(view, entry.group);
  }

  /** The peer is connected, so errors from failed attempts no longer apply. Only the last real break is still shown. */
  #overcome(peer: NodeId): void {
    const broken = this.#breaks.get(peer);
    if (broken === undefined) this.errors.delete(peer);
    else this.errors.set(peer, broken);
  }

  /** Filters out repeated failures, because an absent peer is redialled continuously. */
  #isNews(event: string, message: string, fields?: LogFields): boolean {
    const peer = fields?.peer;
    if (typeof peer !== 'number') return true;
    const reason = String(fields?.reason ?? message).slice(0, maxWords);
    switch (event) {
      case 'peer_connected':
        this.#connected.add(peer);
        this.#refusals.delete(peer);
        this.#overcome(peer);
        return true;
      case 'peer_disconnected':
        this.errors.set(peer, reason);
        if (!this.#connected.delete(peer)) return false;
        this.#breaks.set(peer, reason);
        return true;
      case 'peer_refused': {
        this.errors.set(peer, reason);
        const isNew = this.#refusals.get(peer) !== reason;
        this.#refusals.set(peer, reason);
        return isNew;
      }
      default:
        return true;
    }
  }
}
