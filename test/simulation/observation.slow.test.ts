/** Tests what dashboard viewers see when they watch one of three simulated nodes. */
import { readFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { EventObject } from 'xstate-pinned';
import type { NodeFacade } from '../../actors/facade.ts';
import type { EventView, NodeView, SeenView, TraceEvent, Wanted } from '../../actors/observation.ts';
import type { Observer } from '../../actors/observer/observer.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { CausalGraph } from '../../ui/trace/causal.ts';
import type { Traced } from '../../ui/trace/record.ts';
import { sceneOf } from '../../ui/trace/scene.ts';
import { sayWhy } from '../../ui/trace/texts.ts';
import { traceWords } from '../../ui/trace/words.ts';
import { Scenario } from '../support/scenario.ts';
import type { ClusterOptions } from '../support/simulatedCluster.ts';

const basic: Wanted = { trace: false, actors: false, oneOf: 1 };
const everything: Wanted = { trace: true, actors: true, oneOf: 1 };

/** A viewer of one node's dashboard that records every update. */
class Viewer {
  readonly seen: (readonly SeenView[])[] = [];
  readonly watching: ReturnType<NodeFacade['watch']>;

  constructor(scenario: Scenario, at: NodeId, wanted: Wanted) {
    this.watching = scenario.cluster.node(at).facade.watch(wanted, (views) => this.seen.push(views));
  }
  /** Returns the distinct views of a node, in order. */
  viewsOf(node: NodeId): NodeView[] {
    const views = this.seen.flat().map(({ view }) => view);
    return [...new Set(views)].filter((view) => view.node === node);
  }
  newest(node: NodeId): SeenView | undefined {
    return this.seen.at(-1)?.findLast(({ view }) => view.node === node);
  }
  story(node: NodeId): readonly EventView[] {
    return this.newest(node)?.view.story ?? [];
  }
  trace(node: NodeId): TraceEvent[] {
    return this.viewsOf(node).flatMap(({ trace }) => trace?.events ?? []);
  }
}

/** Records the time, sender and kind of all WATCH and VIEW frames. */
class FrameRecorder {
  readonly frames: { readonly at: number; readonly from: NodeId; readonly kind: string }[] = [];
  readonly options: ClusterOptions;
  now = (): number => 0;

  constructor() {
    this.options = {
      watch: {
        event: (id, target, event) => {
          if (!target.startsWith('wire:') || event.type !== 'frame.out') return;
          const { kind } = (event as EventObject & { frame: { kind: string } }).frame;
          if (kind === 'watch' || kind === 'view') this.frames.push({ at: this.now(), from: id, kind });
        },
      },
    };
  }
}
function aWatchedCluster(): { scenario: Scenario; ear: FrameRecorder } {
  const ear = new FrameRecorder();
  const scenario = Scenario.up(ear.options);
  ear.now = () => scenario.now;
  return { scenario, ear };
}
const observerOf = (scenario: Scenario, id: NodeId): Observer =>
  scenario.cluster.node(id).root.system.get('observer')?.getSnapshot().context;

/** Returns the sequence of events in a diagram of docs/how-it-works.md. */
function drawnInDocs(heading: string): readonly string[] {
  const page = readFileSync(new URL('../../docs/how-it-works.md', import.meta.url), 'utf8');
  const [, drawing = ''] = page.slice(page.indexOf(`### ${heading}`)).split('```');
  return [...drawing.matchAll(/\b(?:[A-Z]{3,}(?= -)|commits)/g)].map(([word]) => word.toLowerCase());
}

const Observation = suite('observation');

Observation('one page shows all nodes, each as it sees itself', () => {
  const { scenario } = aWatchedCluster();
  const person = new Viewer(scenario, 1, everything);
  for (let i = 0; i < 5; i++) scenario.written(2);
  scenario.run(2000);
  for (const id of [1, 2, 3]) {
    const seen = person.newest(id);
    assert.ok(seen, `node ${id}`);
    const { view, ageMs } = seen;
    assert.ok(ageMs >= 0 && ageMs < 250, `${ageMs} ms`);
    assert.is(view.status.role, id === 3 ? 'leading' : 'follower');
    assert.is(view.status.leader, 3);
    assert.equal([view.status.lastId, view.metrics.received + view.metrics.sent], [5, 5]);
    assert.ok(view.status.durableIndex >= view.status.commitIndex);
    assert.equal(
      view.links.map(({ peer, link, up }) => [peer, link, up]),
      [1, 2, 3].filter((peer) => peer !== id).map((peer) => [peer, 'up', true]),
    );
    assert.is(view.links[0]?.lag, id === 3 ? 0 : null);
    const names = view.actors?.map((actor) => actor.id) ?? [];
    for (const name of ['node', 'election', 'pipeline', 'observer', `wire:${id === 3 ? 1 : 3}`])
      assert.ok(names.includes(name), `${name} of ${id}: ${names.join()}`);
    assert.ok(view.actors?.every((actor) => actor.id === 'node' || actor.parent !== null));
    const charts = new Map(
      scenario.cluster
        .node(id)
        .facade.charts()
        .map((chart) => [chart.id, chart]),
    );
    for (const { id: name, states } of view.actors ?? []) {
      const chart = charts.get(name.split(':')[0] ?? '');
      assert.is(states !== undefined, chart !== undefined, name);
      for (const state of states ?? [])
        assert.ok(
          chart?.states.some((node) => node.id === state),
          state,
        );
    }
    assert.ok((view.actors?.find((actor) => actor.id === 'clock')?.perSecond ?? 0) > 20);
  }
  const shown = person.viewsOf(1).flatMap(({ messages }) => messages.shown);
  assert.equal(
    shown.map((message) => [message.id, message.content, message.origin, message.violation]),
    [1, 2, 3, 4, 5].map((n) => [n, `message ${n}`, 2, false]),
  );
  assert.equal(scenario.verdict(), []);
});

Observation('a failover appears in the events, and in the trace with both ends of each frame', () => {
  const { scenario } = aWatchedCluster();
  const person = new Viewer(scenario, 1, { ...everything, oneOf: 1 });
  scenario.run(1500);
  const before = person.story(1).length;
  scenario.cluster.kill(3);
  assert.ok(scenario.cluster.runUntil(() => scenario.cluster.leader === 2, 10_000));
  scenario.written(1);
  scenario.run(1000);
  assert.equal(
    person
      .story(1)
      .slice(before)
      .map(({ event }) => event),
    ['cut', 'lost the leader', 'promises', 'follows'],
  );
  const events = person.story(2).map(({ event }) => event);
  assert.equal(events.slice(events.indexOf('cut')), ['cut', 'lost the leader', 'campaigns', 'leads']);
  const last = person.story(2).at(-1);
  assert.is(last?.leader, 2);
  assert.equal([last?.election?.lost, last?.election?.why, last?.election?.promisedBy], [3, 'closed', [1, 2]]);
  assert.is(last?.epoch, person.newest(2)?.view.status.epoch);

  const traces = new Map([1, 2].map((id) => [id, person.trace(id)]));
  for (const [id, trace] of traces) {
    assert.ok(trace.length > 10, `${id}`);
    const seqs = trace.map(({ seq }) => seq);
    assert.equal(
      seqs,
      [...seqs].sort((a, b) => a - b),
    );
    assert.not(trace.some(({ what, violation }) => what === 'ping' || what === 'view' || violation));
    const lamports = trace.map(({ lamport }) => lamport);
    assert.equal(
      lamports,
      [...lamports].sort((a, b) => a - b),
      'the clock does not go back',
    );
  }
  const ends = (id: NodeId, kind: string, other: NodeId) =>
    (traces.get(id) ?? []).filter((event) => event.kind === kind && event.peer === other);
  for (const [from, to] of [
    [1, 2],
    [2, 1],
  ] as const) {
    const received = new Map(ends(to, 'receive', from).map((event) => [event.frame, event]));
    const sent = ends(from, 'send', to);
    // The last few may not have reached a view yet.
    for (const event of sent.slice(0, -3)) {
      const end = received.get(event.frame);
      assert.ok(end, `${event.frame} ${event.what} has no other end`);
      assert.is(end.what, event.what);
      assert.ok(end.lamport > event.lamport, 'it arrives after it was sent');
    }
  }
  const election = [...traces.values()].flat().filter(({ group }) => group === 'election');
  for (const what of ['probe', 'prepare', 'promise', 'campaigns', 'leads', 'follows'])
    assert.ok(
      election.some((event) => event.what === what),
      what,
    );
  assert.equal(scenario.verdict([1, 2]), []);
});

Observation(
  'a follower that commits before the leader is drawn above it, with the reason, and not as a violation (R8a)',
  () => {
    const { scenario } = aWatchedCluster();
    scenario.cluster.network.shapeLink(3, 1, { latencyMs: 20, jitterMs: 0 });
    scenario.cluster.network.shapeLink(3, 2, { latencyMs: 60, jitterMs: 0 });
    const person = new Viewer(scenario, 1, everything);
    scenario.run(2000);
    scenario.written(1);
    scenario.run(1000);
    const lanes = new Map(
      [1, 2, 3].map((node) => [
        node,
        person.trace(node).map((event) => ({ ...event, id: `${node}:1:${event.seq}`, node, boot: 1, hole: false })),
      ]),
    );
    const graph = new CausalGraph(lanes);
    const commits = graph.order.filter(({ what }) => what === 'commits');
    assert.equal(
      commits.map(({ node, ids }) => [node, ids]),
      [1, 3, 2].map((node) => [node, [1, 1]]),
    );
    const isBetween = ({ node, peer = 1 }: Traced): boolean => node !== 2 && peer !== 2;
    const arrived = graph.order.filter((event) => isBetween(event) && event.kind !== 'send');
    const from = arrived.findIndex(({ what }) => what === 'forward');
    const until = arrived.findLastIndex(({ what }) => what === 'commits');
    assert.equal(
      arrived.slice(from, until + 1).map(({ what }) => what),
      drawnInDocs('One round trip'),
    );
    const [first, second] = commits as [Traced, Traced];
    assert.is(graph.relations(first)(second), 'concurrent', 'neither knew of the other');
    const size = { width: 800, height: 600 };
    const window = graph.order.slice(-30);
    const scene = sceneOf({ graph, window, nodes: [1, 2, 3], leaderTerms: [], axis: 'lamport', selected: null, size });
    const yOf = ({ id }: Traced): number => scene.dots.find(({ event }) => event.id === id)?.y ?? Number.NaN;
    assert.ok(yOf(first) < yOf(second));
    assert.not(scene.arrows.some(({ backwards, violation }) => backwards || violation));
    assert.is(sayWhy(first, traceWords.en), 'has it on disk, and leader 3 said that is enough to commit');
  },
);

Observation('a viewer that comes later sees the last election and the last message of every node', () => {
  const scenario = Scenario.up();
  scenario.cluster.kill(3);
  assert.ok(scenario.cluster.runUntil(() => scenario.cluster.leader === 2, 10_000));
  // The second viewer comes while the subscription of the first is still valid at the peer.
  for (const id of [1, 2]) {
    scenario.written(1);
    scenario.run(500);
    const person = new Viewer(scenario, 1, everything);
    scenario.run(500);
    person.watching.end();
    for (const node of [1, 2]) {
      const trace = person.trace(node);
      assert.ok(trace.some(({ what, peer }) => what === 'promise' && peer === 3 - node));
      assert.equal(trace.findLast(({ what }) => what === 'commits')?.ids, [id, id]);
    }
  }
});

Observation('a dead peer keeps its last view, which ages, until it restarts', () => {
  const { scenario } = aWatchedCluster();
  const person = new Viewer(scenario, 1, basic);
  scenario.run(1500);
  scenario.cluster.kill(3);
  scenario.run(2000);
  const dead = person.newest(3);
  assert.ok(dead && dead.ageMs > 1500, `${dead?.ageMs}`);
  assert.ok(person.newest(1)?.view.links.find(({ peer }) => peer === 3)?.error);
  scenario.cluster.start(3);
  scenario.run(4000);
  const back = person.newest(3);
  assert.ok(back && back.ageMs < 250 && back.view.boot > dead.view.boot);
});

Observation('all traffic stops within three seconds after the last viewer leaves, and no state remains', () => {
  const { scenario, ear } = aWatchedCluster();
  assert.equal(ear.frames, []);
  const person = new Viewer(scenario, 1, everything);
  scenario.run(5000);
  const rates = [2, 3].map((id) => ear.frames.filter(({ from, kind }) => from === id && kind === 'view').length);
  for (const rate of rates) assert.ok(rate > 40 && rate <= 50, `${rate} views in 5 s`);
  const asked = ear.frames.filter(({ from, kind }) => from === 1 && kind === 'watch').length;
  // Each peer is asked once a second, and once more at the start, so that it repeats its trace.
  assert.ok(asked >= 10 && asked <= 12, `${asked}`);
  person.watching.end();
  person.watching.end();
  person.watching.want(everything);
  const ended = scenario.now;
  scenario.run(10_000);
  const last = ear.frames.at(-1)?.at ?? 0;
  assert.ok(last - ended <= 3000, `${last - ended} ms`);
  for (const id of [1, 2, 3]) assert.not(observerOf(scenario, id).isWatched);
});

Observation('watching does not change what the nodes do', () => {
  const run = (looks: boolean): string => {
    const { scenario } = aWatchedCluster();
    if (looks) new Viewer(scenario, 1, everything);
    scenario.writeAlways(50);
    scenario.run(2000);
    const times = [1, 2, 3].map((id) => {
      const { leaderId, epoch, lastIndex, lamportTime } = scenario.cluster.node(id).facade.status();
      return [leaderId, epoch, lastIndex, lamportTime];
    });
    return JSON.stringify([times, scenario.cluster.messages(1)]);
  };
  // WATCH and VIEW frames share the links and shift the simulated delays, so compare only the leader and the epoch.
  const agreed = (text: string) => JSON.parse(text)[0].map(([leader, epoch]: number[]) => [leader, epoch]);
  assert.equal(agreed(run(true)), agreed(run(false)));
});

Observation('a peer that floods a node with invalid views does no harm', () => {
  const { scenario } = aWatchedCluster();
  const { cluster } = scenario;
  const person = new Viewer(scenario, 1, everything);
  scenario.writeAlways(50);
  const junk = [Buffer.alloc(0), Buffer.from('{"node":2}'), Buffer.alloc(100_000, '['), Buffer.from('"\u{1f600}"')];
  let sent = 0;
  const flood = (): void => {
    for (let i = 0; i < 10; i++) {
      const bytes = junk[sent++ % junk.length] as Buffer;
      cluster.ask(2, 'clock', { type: 'frame.send', peer: 1, frame: { kind: 'view', bytes } });
      const wanted = { trace: i % 2 === 0, actors: i % 3 === 0, oneOf: 1 + i };
      cluster.ask(2, 'clock', { type: 'frame.send', peer: 1, frame: { kind: 'watch', wanted } });
    }
    if (sent < 3000) cluster.clock.setTimeout(flood, 10);
  };
  const since = scenario.now;
  flood();
  scenario.run(5000);
  assert.ok(observerOf(scenario, 1).refused > 2000, `${observerOf(scenario, 1).refused}`);
  assert.equal(scenario.lines('leader_lost', since), []);
  assert.equal(scenario.lines('peer_disconnected', since), []);
  assert.ok(person.viewsOf(2).length > 10, 'what it says of itself in between is heard');
  assert.ok((person.newest(3)?.ageMs ?? 1e9) < 250);
  scenario.stopWriting();
  scenario.run(1000);
  assert.equal(scenario.verdict(), []);
  assert.equal(cluster.failures, []);
});

Observation('a peer that sends a malformed WATCH or VIEW loses its connection, as with any other frame', () => {
  const { scenario } = aWatchedCluster();
  const since = scenario.now;
  const frame = { kind: 'watch', wanted: { ...basic, oneOf: 0 } } as const;
  scenario.cluster.ask(2, 'clock', { type: 'frame.send', peer: 1, frame });
  scenario.run(3000);
  const [line] = scenario.lines('peer_disconnected', since);
  assert.match(line?.message ?? '', /malformed/);
  assert.equal(scenario.verdict(), []);
});

Observation('a node is already shown while it is still reading its log', () => {
  const scenario = new Scenario();
  const { cluster } = scenario;
  cluster.start();
  const person = new Viewer(scenario, 1, basic);
  assert.is(cluster.node(1).facade.status().role, 'starting');
  cluster.settleLeader(3);
  scenario.run(3000);
  scenario.written(1);
  scenario.run(500);
  assert.is(person.newest(1)?.view.status.leader, 3);
  assert.is(
    person.viewsOf(1).reduce((sum, { messages }) => sum + messages.count, 0),
    1,
  );
});

Observation('nodes without viewers send no WATCH or VIEW frames', () => {
  const { scenario, ear } = aWatchedCluster();
  scenario.writeAlways(50);
  scenario.run(3000);
  assert.equal(ear.frames, []);
});

Observation.run();
