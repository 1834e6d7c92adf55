/**
 * The dashboard's feed: requests views from the node while there are viewers, and forwards them at most ten times a second.
 *
 *   node --views--> history, and each group's pending views --every 100 ms--> viewers
 *
 * - Without viewers, no views are requested, and only the chart points are recorded.
 * - Memory is bounded: one view per node, the history, and one pending tick per group.
 * - Each new viewer gets a `hello`, which is built at most ten times a second however many viewers connect.
 */
import type { NodeFacade, Watching } from '../../actors/facade.ts';
import type { NodeView, SeenView } from '../../actors/observation.ts';
import type { Waits } from '../../api/incidentShapes.ts';
import { type Hello, liveVersion, type Tick, type Want } from '../../api/live/protocol.ts';
import { countFailingStreams, countOpenLetters } from '../../database/reading/groupState.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Chaos } from '../chaos.ts';
import type { GroupMonitor } from '../health/groupMonitor.ts';
import { History } from './history.ts';
import { type Arrived, asSeen, Groups, nowMs, type Outlet, Viewer } from './viewers.ts';

const tickMs = 100;
/** A view older than this is stale. */
const freshMs = 3000;

export interface FeedSettings {
  readonly node: NodeFacade;
  readonly release: string;
  /** The time on which the nodes agree. */
  readonly now: () => number;
  readonly takeRecentWrites: () => Waits;
  readonly groupMonitor: GroupMonitor;
  readonly chaos: Chaos | undefined;
  readonly showsActors: boolean;
  readonly needsToken: boolean;
  /** True if all calls need a token, so every viewer has already authenticated. */
  readonly signedIn: boolean;
  readonly nodeUrls: ReadonlyMap<NodeId, string>;
  /** A viewer with more unread bytes than this misses ticks. */
  readonly maxUnreadBytes: number;
}

interface CachedHello {
  readonly at: number;
  readonly frame: Buffer;
  readonly eventCount: number;
}

export class Feed {
  readonly #settings: FeedSettings;
  readonly #history: History;
  readonly #viewers = new Set<Viewer>();
  readonly #groups = new Groups();
  readonly #latest = new Map<NodeId, Arrived>();
  readonly #unlisten: (() => void) | undefined;
  #watch: Watching | undefined;
  #ticking: NodeJS.Timeout | undefined;
  #hello: CachedHello | undefined;
  /** The number of ticks that slow viewers have missed. */
  skipped = 0;

  constructor(settings: FeedSettings) {
    this.#settings = settings;
    this.#history = new History(settings.node.status().nodeId);
    this.#unlisten = settings.chaos?.onChange(() => {
      for (const viewer of this.#viewers) viewer.owedFaults = true;
    });
  }

  get size(): number {
    return this.#viewers.size;
  }

  /** Adds a point to the charts. Call this once a second. */
  pulse(): void {
    const { messagesPerSecond, streamMessages } = this.#settings.node.metrics();
    const { p50_ms, max_ms } = this.#settings.takeRecentWrites();
    this.#history.addPoint([
      this.#settings.now(),
      messagesPerSecond,
      ...this.#latency(),
      p50_ms,
      max_ms,
      streamMessages.perSecond,
    ]);
  }

  /** The latency that the leader measures, if this node knows it. The leader reports 0 when it has no samples. */
  #latency(): readonly [averageMs: number | null, p95Ms: number | null] {
    const { node } = this.#settings;
    const { nodeId, leaderId } = node.status();
    if (leaderId === nodeId) {
      const { averageLatencyMs, p95LatencyMs } = node.metrics();
      return [averageLatencyMs || null, p95LatencyMs || null];
    }
    const said = leaderId === null ? undefined : this.#latest.get(leaderId);
    if (said === undefined || said.ageMs + nowMs() - said.at > freshMs) return [null, null];
    const { averageMs, p95Ms } = said.view.metrics;
    return [averageMs || null, p95Ms || null];
  }

  stop(): void {
    this.#unlisten?.();
    for (const viewer of [...this.#viewers]) viewer.end();
  }

  /** `end` is called when the node stops. */
  enter(outlet: Outlet, end: () => void): Viewer {
    const viewer = new Viewer(outlet, end);
    this.#viewers.add(viewer);
    viewer.owedFaults = true; // The cached hello may be slightly out of date.
    if (this.#watch === undefined) this.#forgetOld();
    const { frame, eventCount } = this.#helloNow();
    viewer.eventCount = eventCount;
    outlet.send(frame);
    return viewer;
  }

  /** Drops stale views. We were not listening in the meantime, so their age does not mean that a node is silent. */
  #forgetOld(): void {
    const now = nowMs();
    for (const [node, { ageMs, at }] of this.#latest) if (ageMs + now - at > freshMs) this.#latest.delete(node);
  }

  want(viewer: Viewer, want: Want): void {
    if (!this.#viewers.has(viewer)) return;
    this.#groups.move(viewer, { ...want, actors: want.actors && this.#settings.showsActors });
    this.#look();
  }

  leave(viewer: Viewer): void {
    this.#viewers.delete(viewer);
    this.#groups.leave(viewer);
    this.#look();
  }

  /** Watches the node only while at least one viewer wants something. */
  #look(): void {
    const wanted = this.#groups.union();
    if (wanted === undefined) {
      this.#watch?.end();
      this.#watch = undefined;
      clearInterval(this.#ticking);
      this.#ticking = undefined;
    } else if (this.#watch) this.#watch.want(wanted);
    else {
      this.#watch = this.#settings.node.watch(wanted, (views) => this.#take(views));
      this.#ticking = setInterval(() => this.#tick(), tickMs).unref();
    }
  }

  #take(views: readonly SeenView[]): void {
    const at = nowMs();
    for (const { ageMs, view } of views) {
      const known = this.#latest.get(view.node)?.view;
      // The last view of a silent peer is delivered repeatedly.
      if (known && known.boot === view.boot && known.seq >= view.seq) continue;
      const arrived = { ageMs, at, view: this.#thinned(this.#history.add(view)) };
      this.#latest.set(view.node, { ...arrived, view: withoutLists(view) });
      for (const group of this.#groups.all) group.add(arrived);
    }
  }

  /** All nodes have the same messages, so from a peer's view we keep only violations and messages that this node lacks so far. */
  #thinned(view: NodeView): NodeView {
    const { nodeId, lastId } = this.#settings.node.status();
    const { shown } = view.messages;
    if (view.node === nodeId || shown.length === 0) return view;
    const kept = shown.filter(({ id, violation }) => violation || id > lastId);
    return { ...view, messages: { ...view.messages, shown: kept } };
  }

  #tick(): void {
    const now = nowMs();
    const { node, chaos, maxUnreadBytes } = this.#settings;
    const { eventCount, newestPoints: points } = this.#history;
    const everySecond = () => ({ cluster: node.cluster(), points, ...this.#application() });
    const owed = {
      wallMs: this.#settings.now(),
      everySecond,
      faults: chaos?.active(),
      events: () => this.#history.events,
      eventCount,
    };
    for (const group of this.#groups.all) {
      if (group.isDue(now)) this.skipped += group.tick(now, owed, maxUnreadBytes);
    }
  }

  #application(): Pick<Tick, 'application'> {
    const view = this.#settings.node.streams.view();
    if (view.kind !== 'view') return {};
    const { size, groups } = view.table;
    const dead = groups.all.reduce((sum, group) => sum + countOpenLetters(view.table, group), 0);
    const stalls = this.#settings.groupMonitor.stalls();
    const failing = groups.all
      .map((group) => ({ group: group.row.name, streams: countFailingStreams(group) }))
      .filter(({ streams }) => streams > 0);
    return { application: { streams: size, groups: groups.all.length, dead, failing, stalls } };
  }

  /** Caches the hello for one tick, so that a flood of viewers costs little. */
  #helloNow(): CachedHello {
    const now = nowMs();
    if (this.#hello !== undefined && now - this.#hello.at < tickMs) return this.#hello;
    const frame = Buffer.from(JSON.stringify(this.#sayHello(now)));
    this.#hello = { at: now, frame, eventCount: this.#history.eventCount };
    return this.#hello;
  }

  #sayHello(now: number): Hello {
    const { node, release, chaos, showsActors, needsToken, signedIn, nodeUrls } = this.#settings;
    const { nodeId, voters } = node.status();
    return {
      type: 'hello',
      version: liveVersion,
      node: nodeId,
      release,
      voters,
      chaos: chaos ? { supervised: chaos.supervised, active: chaos.active() } : null,
      inspect: showsActors,
      needsToken,
      ...(signedIn && { signedIn }),
      nodeUrls: Object.fromEntries(nodeUrls),
      ...this.#application(),
      charts: node.charts(),
      chartOf: chartOf(voters),
      views: [...this.#latest.values()].map((arrived) => asSeen(arrived, now)),
      history: this.#history.read(node.idsAfter(0).first),
    };
  }
}

/** A node has one link actor per peer, and they all share one statechart. */
const chartOf = (voters: readonly NodeId[]): Hello['chartOf'] =>
  Object.fromEntries(voters.map((id) => [`link:${id}`, 'link']));

/** A view for the hello, without the lists that the hello's history already contains. */
const withoutLists = ({ trace, messages, ...view }: NodeView): NodeView => ({
  ...view,
  story: [],
  messages: { ...messages, shown: [] },
  ...(trace && { trace: { ...trace, events: [] } }),
});
