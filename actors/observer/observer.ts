/**
 * Observer: builds this node's view for the dashboard, and combines it with the views that the peers send.
 *
 *   watchers on this node --views.wanted--> observer --WATCH, once a second--> peers
 *                         <----- views -----         <---VIEW, every 100 ms---
 *
 * - Without watchers, no view is built, no timer runs, and no frame is sent. A peer's WATCH expires after `watchMs`.
 * - Watching must not slow down replication. A view is skipped if the connection has a backlog, and a distant or busy peer gets
 *   only about one view per round trip.
 * - A peer's view is only ever displayed, and only if it is well-formed and describes that peer.
 * - A new watcher gets the full event history. Later views hold the events since then, and the full history is repeated every
 *   `fullHistoryEveryMs` for watchers that missed a view.
 * - A new watcher of the trace first gets the events that each node remembers.
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import {
  type MetricsView,
  maxOneOf,
  type NodeView,
  type SeenView,
  viewEveryMs,
  type Wanted,
  watchMs,
} from '../observation.ts';
import type { Past, Ports } from '../ports.ts';
import type { ObserverEvent, Viewer } from '../runtime/events.ts';
import { send } from '../runtime/post.ts';
import { type Scope, type ServiceLogic, service, tell } from '../runtime/system.ts';
import { Wake } from '../runtime/wake.ts';
import { actorViews } from './actorStats.ts';
import { MessageSample } from './messageSample.ts';
import { PeerViews } from './peerViews.ts';
import { Recall } from './recall.ts';
import type { NodeRecord } from './record.ts';
import { type LookSettings, StateReader } from './stateReader.ts';
import { type FittedView, fitted } from './viewText.ts';

export interface ObserverInput extends LookSettings {
  readonly ports: Pick<Ports, 'clock' | 'wallClock'>;
  readonly record: NodeRecord;
  readonly past: Past | null;
}

/** The longest pause between two views. The dashboard reports a node as silent after three seconds. */
const longestPauseMs = 1000;
/** How often WATCH is renewed. It must be well below `watchMs`. */
const askEveryMs = 1000;
/** No view is sent on a connection that has more than this many bytes queued. */
const maxBufferedBytes = 16 * 1024;
const fullHistoryEveryMs = 5000;
/** Averages and percentiles take a millisecond to compute and change slowly, so they are cached. */
const metricsEveryMs = 500;

const noMetrics: MetricsView = {
  sent: 0,
  received: 0,
  violations: 0,
  elections: 0,
  averageMs: 0,
  p95Ms: 0,
  perSecond: 0,
  streams: { sent: 0, received: 0, perSecond: 0 },
};

interface PeerWatcher {
  readonly wanted: Wanted;
  readonly until: number;
  readonly nextAt: number;
}

/** Merges what several watchers want. Returns null if there are none. */
export function unionOf(all: readonly Wanted[]): Wanted | null {
  if (all.length === 0) return null;
  return {
    trace: all.some(({ trace }) => trace),
    actors: all.some(({ actors }) => actors),
    oneOf: all.reduce((least, { trace, oneOf }) => (trace ? Math.min(least, oneOf) : least), Number.POSITIVE_INFINITY),
  };
}

/** Clamps the sampling rate, because a peer would reject any other value as a malformed frame. */
const withinBounds = (wanted: Wanted): Wanted => ({
  ...wanted,
  oneOf: Math.min(maxOneOf, Math.max(1, Math.floor(wanted.oneOf) || 1)),
});

export class Observer {
  readonly #input: ObserverInput;
  readonly #scope: Scope;
  readonly #look: StateReader;
  readonly #wake: Wake;
  readonly #viewers = new Map<Viewer, Wanted>();
  readonly #askers = new Map<NodeId, PeerWatcher>();
  readonly #peerViews = new PeerViews();
  readonly #sample = new MessageSample();
  readonly #recall: Recall;
  readonly #committed = (_: unknown, batches: readonly Batch[]): void => this.#sample.add(batches);
  /** The read actor whose commits we are subscribed to, if any. It does not exist until the log is recovered. */
  #sessions: unknown;
  #seq = 0;
  #askAt = 0;
  /** Whether a viewer has asked for the trace since the last WATCH. */
  #hasNewTracer = false;
  /** When the full event history is due next, and how many events there were when it was last sent. */
  #wholeAt = 0;
  #wholeUntil = 0;
  #metricsAt = Number.NEGATIVE_INFINITY;
  #lastMetrics: MetricsView = noMetrics;

  constructor(input: ObserverInput, scope: Scope) {
    this.#input = input;
    this.#scope = scope;
    this.#look = new StateReader(scope.system, input);
    this.#wake = new Wake(input.ports.clock, () => tell(scope, 'observer', { type: 'view.due' }));
    this.#recall = new Recall(
      { ...input.ports, wallClock: input.past ?? input.ports.wallClock, past: input.past },
      scope,
      this.#look,
    );
  }

  /** The number of peer views that were dropped as malformed, unsolicited or excessive. */
  get refused(): number {
    return this.#peerViews.refused;
  }
  get isWatched(): boolean {
    return this.#viewers.size + this.#askers.size > 0;
  }
  get #wanted(): Wanted | null {
    return unionOf([...this.#viewers.values(), ...this.#askers.values().map((asker) => asker.wanted)]);
  }

  receive(event: ObserverEvent): void {
    const now = this.#input.ports.clock.now();
    switch (event.type) {
      case 'views.wanted':
        this.#viewers.set(event.viewer, withinBounds(event.wanted));
        this.#askAt = now;
        this.#wholeAt = now;
        if (event.wanted.trace) {
          this.#hasNewTracer = true;
          this.#input.record.trace.repeat();
        }
        return this.#begin(now);
      case 'views.unwanted':
        this.#viewers.delete(event.viewer);
        return this.#record(now);
      case 'watch.received': {
        const { wanted } = event.frame;
        const before = this.#askers.get(event.peer);
        if (!before) this.#wholeAt = now;
        if (wanted.trace && !before?.wanted.trace) this.#input.record.trace.repeat();
        this.#askers.set(event.peer, { wanted, until: now + watchMs, nextAt: before?.nextAt ?? now });
        return this.#begin(now);
      }
      case 'view.received':
        if (this.#viewers.size > 0) this.#peerViews.arrived(event.peer, event.frame.bytes, now);
        else this.#peerViews.refused++;
        return;
      case 'view.due':
        return this.#turn(now);
      case 'past.wanted':
        return this.#recall.ask(event.question, event.settle);
      case 'recall.received':
        return this.#recall.asked(event.peer, event.frame);
      case 'recalled.received':
        return this.#recall.received(event.peer, event.frame);
      case 'past.found':
        return this.#recall.found(event.peer, event.nonce, event.heardAt, event.bytes);
      case 'past.due':
        return this.#recall.due();
    }
  }

  stop(): void {
    this.#wake.cancel();
    this.#recall.stop();
  }

  #begin(now: number): void {
    this.#record(now);
    this.#wake.by(now + viewEveryMs);
  }

  /** Switches each kind of recording on or off, according to what the watchers want. */
  #record(now: number): void {
    const { trace, counts } = this.#input.record;
    const wanted = this.#wanted;
    const oneOf = wanted?.trace ? wanted.oneOf : null;
    trace.want(oneOf);
    counts.want(wanted?.actors ?? false, now);
    if (this.#viewers.size === 0) this.#peerViews.forget();
    this.#followCommits(wanted !== null);
  }
  #followCommits(wanted: boolean): void {
    const sessions = wanted ? this.#look.inside('sessions') : undefined;
    if (sessions === this.#sessions) return;
    this.#sessions = sessions;
    this.#sample.begin(this.#look.log?.commitLamport ?? 0);
    tell(this.#scope, 'sessions', {
      type: sessions ? 'commit.watched' : 'commit.unwatched',
      listener: this.#committed,
      isObserver: true,
    });
  }

  /** Builds and distributes a view. Runs every 100 ms while there are watchers. */
  #turn(now: number): void {
    for (const [peer, { until }] of this.#askers) if (until <= now) this.#askers.delete(peer);
    if (this.#look.is('stopped')) {
      this.#viewers.clear();
      this.#askers.clear();
    }
    this.#record(now);
    if (!this.isWatched) return;
    this.#wake.by(now + viewEveryMs);
    if (this.#viewers.size > 0) this.#ask(now);
    const own = fitted(this.#view(now));
    this.#answer(own, now);
    if (this.#viewers.size === 0) return;
    const views: SeenView[] = [{ ageMs: 0, view: own.view }, ...this.#peerViews.turn(now)];
    for (const { show } of this.#viewers.keys()) show(views);
  }

  #ask(now: number): void {
    const wanted = unionOf([...this.#viewers.values()]);
    if (now < this.#askAt || !wanted) return;
    this.#askAt = now + askEveryMs;
    const oneOf = wanted.trace ? wanted.oneOf : 1;
    for (const peer of this.#look.peers.filter((peer) => this.#isUp(peer))) {
      // A peer repeats its trace only for a new subscription, and our previous one may not have expired yet.
      if (this.#hasNewTracer) send(this.#scope, peer, { kind: 'watch', wanted: { ...wanted, oneOf, trace: false } });
      send(this.#scope, peer, { kind: 'watch', wanted: { ...wanted, oneOf } });
    }
    this.#hasNewTracer = false;
  }
  #isUp(peer: NodeId): boolean {
    return this.#look.chart(`link:${peer}`)?.matches({ connected: 'up' }) ?? false;
  }

  #answer(own: FittedView, now: number): void {
    const { trace, actors, ...rest } = own.view;
    for (const [peer, asker] of this.#askers) {
      const wire = this.#look.inside(`wire:${peer}`);
      if (now < asker.nextAt || !wire || !this.#isUp(peer) || wire.bufferedBytes > maxBufferedBytes) continue;
      const { wanted } = asker;
      const isWhole = (wanted.trace || !trace) && (wanted.actors || !actors);
      const view: NodeView = {
        ...rest,
        ...(wanted.trace && trace && { trace }),
        ...(wanted.actors && actors && { actors }),
      };
      send(this.#scope, peer, { kind: 'view', bytes: isWhole ? own.bytes : Buffer.from(JSON.stringify(view)) });
      // On a slow link, the round-trip time shows how much data is in flight.
      const roundTripMs = wire.roundTrips.measured ? wire.roundTrips.srttMs : 0;
      // The estimate stays high for a while after a stall. Cap the pause, or the peer would show this node as silent.
      if (roundTripMs > viewEveryMs)
        this.#askers.set(peer, { ...asker, nextAt: now + Math.min(roundTripMs, longestPauseMs) });
    }
  }

  #view(now: number): NodeView {
    const { ports, nodeId, record } = this.#input;
    const { trace, counts, history } = record;
    const look = this.#look;
    counts.turn(now);
    return {
      node: nodeId,
      boot: look.boot,
      seq: ++this.#seq,
      wallMs: ports.wallClock.now(),
      ...look.views(look.status, history.errors),
      metrics: this.#metrics(now),
      story: this.#eventsToSend(now),
      messages: this.#sample.take(),
      ...(trace.isOn && { trace: trace.take() }),
      ...(this.#wanted?.actors && { actors: actorViews(look, counts) }),
    };
  }

  /** Returns the full event history when that is due, and otherwise the events since it was last sent. */
  #eventsToSend(now: number): NodeView['story'] {
    const { history } = this.#input.record;
    if (now < this.#wholeAt) return history.since(this.#wholeUntil);
    this.#wholeAt = now + fullHistoryEveryMs;
    this.#wholeUntil = history.total;
    return history.events;
  }

  #metrics(now: number): MetricsView {
    if (now < this.#metricsAt + metricsEveryMs) return this.#lastMetrics;
    const reading = this.#look.metrics;
    this.#metricsAt = now;
    this.#lastMetrics = {
      sent: reading.messagesSent,
      received: reading.messagesReceived,
      violations: reading.causalityViolations,
      elections: reading.leaderElections,
      averageMs: reading.averageLatencyMs,
      p95Ms: reading.p95LatencyMs,
      perSecond: reading.messagesPerSecond,
      streams: reading.streamMessages,
    };
    return this.#lastMetrics;
  }
}

export const observer: ServiceLogic<ObserverEvent, ObserverInput> = service(
  (input: ObserverInput, scope) => new Observer(input, scope),
);
