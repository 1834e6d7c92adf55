/**
 * The dashboard's state as signals, built from the feed's hello and ticks. It does not depend on the browser.
 *
 * - `take` is called once per feed message, in order, and applies it in one batch, so that components render once.
 * - A new hello replaces the metrics, but only adds to the messages and events. The messages are cleared only if the node now has
 *   a different log, or a known id has a different Lamport time.
 */
import { batch, signal } from '@preact/signals';
import type { EventView, MessageView } from '../actors/observation.ts';
import type { ClusterStatus } from '../actors/status.ts';
import { unpackedMessages } from '../api/live/packedMessages.ts';
import type {
  ActiveFault,
  Application,
  Hello,
  LiveView,
  PackedPoint,
  SeenView,
  Tick,
  ToClient,
} from '../api/live/protocol.ts';
import type { NodeId } from '../protocol/epoch.ts';
import type { Connection } from './feed.ts';
import { MessageRing, type Point, withPoints } from './rings.ts';

export const maxRows = 5000;
const maxPoints = 600;
/** A view older than this is stale, provided that the feed is running. */
export const oldViewMs = 3000;
const maxEventsPerNode = 300;
/** The feed ticks several times a second, so a longer silence means that it was suspended or disconnected. */
export const breakMs = 1000;
/** On a slow link, a node sends as little as one view a second. */
const viewGapMs = 1500;

export interface SeenNode {
  readonly view: LiveView;
  /** When the view was produced, by the page's clock. */
  readonly madeAtMs: number;
  /** For each peer, since when an unbroken series of views has shown the link as it is now: up or down. */
  readonly linkSinceMs: ReadonlyMap<NodeId, number>;
}
export type NodeEvents = ReadonlyMap<NodeId, readonly EventView[]>;

export class LiveState {
  readonly connection = signal<Connection>({ kind: 'connecting', sinceMs: 0 });
  readonly hello = signal<Hello | null>(null);
  readonly nodes = signal<ReadonlyMap<NodeId, SeenNode>>(new Map());
  readonly events = signal<NodeEvents>(new Map());
  readonly faults = signal<readonly ActiveFault[]>([]);
  /** The cluster's membership as the serving node sees it, or null until it has reported. */
  readonly cluster = signal<ClusterStatus | null>(null);
  readonly application = signal<Application>({ streams: 0, groups: 0, dead: 0, failing: [], stalls: [] });
  /** Increments with every change of `messages`. */
  readonly messagesVersion = signal(0);
  readonly messages = new MessageRing(maxRows);
  readonly points = signal<readonly Point[]>([]);
  /** When the feed last delivered a message, by the page's clock. */
  readonly heardAtMs = signal(0);
  /** Since when the feed has run without a gap. */
  readonly heardSinceMs = signal(0);
  /** The page's clock, updated twice a second, for timers on the screen. */
  readonly now = signal(0);
  /** The node's clock minus the page's clock, for converting the node's timestamps. */
  readonly clockOffsetMs = signal(0);
  readonly #listeners = new Set<(message: ToClient) => void>();
  /** The id of the log that the shown messages belong to. */
  #log: string | null = null;

  /** Subscribes to feed messages, for pages that keep their own state. Listeners run after this state is updated. */
  onMessage(listener: (message: ToClient) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  take(message: ToClient, nowMs: number): void {
    batch(() => {
      if (nowMs - this.heardAtMs.value > breakMs) this.heardSinceMs.value = nowMs;
      this.heardAtMs.value = nowMs;
      if (message.application) this.application.value = message.application;
      if (message.type === 'hello') this.#receiveHello(message, nowMs);
      else this.#tick(message, nowMs);
      for (const listener of this.#listeners) listener(message);
    });
  }

  #receiveHello(hello: Hello, nowMs: number): void {
    this.hello.value = hello;
    this.faults.value = hello.chaos?.active ?? [];
    // Any node may have restarted meanwhile, so what we knew before no longer describes the present.
    this.nodes.value = new Map();
    this.#see(hello.views, nowMs);
    for (const [node, events] of hello.history.stories) this.#addEvents(node, events);
    this.addMessages(unpackedMessages(hello.history.messages));
    this.points.value = hello.history.points.map(pointOf).slice(-maxPoints);
  }

  #tick(tick: Tick, nowMs: number): void {
    this.clockOffsetMs.value = tick.wallMs - nowMs;
    this.#see(tick.views, nowMs);
    for (const [node, events] of tick.stories ?? []) this.#addEvents(node, events);
    this.points.value = withPoints(this.points.value, tick.points?.map(pointOf) ?? [], maxPoints);
    if (tick.chaos !== undefined) this.faults.value = tick.chaos;
    if (tick.cluster === undefined) return;
    this.cluster.value = tick.cluster;
    if (this.messages.startAt(firstReadableId(tick.cluster))) this.messagesVersion.value++;
  }

  #see(views: readonly SeenView[], nowMs: number): void {
    if (views.length === 0) return;
    const nodes = new Map(this.nodes.value);
    for (const { view, ageMs } of views) {
      const before = nodes.get(view.node);
      if (before !== undefined && !isNewer(view, before.view)) continue;
      nodes.set(view.node, seenAfter(before, view, nowMs - ageMs));
      this.#addEvents(view.node, view.story);
      if (view.node === this.hello.value?.node) this.#belongTo(view.status.log);
      this.addMessages(unpackedMessages(view.messages.shown));
    }
    this.nodes.value = nodes;
  }

  /** Clears the messages if the node now has a different log. An empty log has no id yet, so it proves nothing. */
  #belongTo(log: string | null): void {
    if (log === null) return;
    if (this.#log !== null && this.#log !== log) this.#beginAnew();
    this.#log = log;
  }
  #beginAnew(): void {
    this.messages.clear();
    this.messagesVersion.value++;
  }
  /** Also takes the messages that were fetched outside the feed. */
  addMessages(rows: readonly MessageView[]): void {
    if (rows.some((row) => this.#isOfAnotherLog(row))) this.#beginAnew();
    if (this.messages.add(rows)) this.messagesVersion.value++;
  }
  #isOfAnotherLog(row: MessageView): boolean {
    const newest = this.messages.rows.at(-1);
    return newest !== undefined && newest.id === row.id && newest.lamport !== row.lamport;
  }

  #addEvents(node: NodeId, events: readonly EventView[]): void {
    const known = this.events.value.get(node) ?? [];
    const keys = new Set(known.map(keyOf));
    const fresh = events.filter((one) => !keys.has(keyOf(one)));
    if (fresh.length === 0) return;
    const all = [...known, ...fresh]
      .sort((a, b) => a.wallMs - b.wallMs || a.lamport - b.lamport)
      .slice(-maxEventsPerNode);
    this.events.value = new Map([...this.events.value, [node, all]]);
  }
}

export const firstReadableId = ({ firstId, archive }: ClusterStatus): number =>
  Math.min(firstId, archive?.firstId ?? firstId);
const isNewer = (view: LiveView, before: LiveView): boolean =>
  view.boot > before.boot || (view.boot === before.boot && view.seq > before.seq);
const keyOf = ({ wallMs, lamport, event, words }: EventView): string => `${wallMs} ${lamport} ${event} ${words}`;
const pointOf = ([wallMs, plain, replicationMs, , medianMs = null, maxMs = null, streams = 0]: PackedPoint): Point => ({
  wallMs,
  perSecond: plain + streams,
  replicationMs,
  medianMs,
  maxMs,
});

function seenAfter(before: SeenNode | undefined, view: LiveView, madeAtMs: number): SeenNode {
  const unbroken = before?.view.boot === view.boot && madeAtMs - before.madeAtMs <= viewGapMs ? before : undefined;
  const linkSinceMs = view.links.map(({ peer, up }): [NodeId, number] => {
    const isSame = unbroken?.view.links.some((link) => link.peer === peer && link.up === up);
    return [peer, (isSame ? unbroken?.linkSinceMs.get(peer) : undefined) ?? madeAtMs];
  });
  return { view, madeAtMs, linkSinceMs: new Map(linkSinceMs) };
}
