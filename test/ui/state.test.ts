/** The dashboard's state and what it infers: which nodes are up, which one leads, and what it announces to screen readers. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { EventView } from '../../actors/observation.ts';
import type { LiveView } from '../../api/live/protocol.ts';
import { announcements, type Picture } from '../../ui/announce.ts';
import { disagreement, leaderlessSince, type Member, membersOf, roundOf, standingOf } from '../../ui/cluster.ts';
import { LiveState, type SeenNode } from '../../ui/state.ts';
import { words } from '../../ui/words.ts';
import { aHello, aMessage, aView, seen, voters } from '../support/fakeFeed.ts';

const epochOf = (round: number, node: number): number => round * 65_536 + node;
const tick = (state: LiveState, nowMs: number, ...views: readonly LiveView[]): void =>
  state.take({ type: 'tick', wallMs: nowMs, missed: 0, views: views.map((view) => seen(view)) }, nowMs);
const seenAt = (view: LiveView, madeAtMs: number): SeenNode => ({ view, madeAtMs, linkSinceMs: new Map() });
const story = (wallMs: number, leader: number | null, round = 5): EventView => ({
  wallMs,
  lamport: wallMs,
  event: leader === null ? 'lost the leader' : 'follows',
  words: '',
  epoch: epochOf(round, leader ?? 8003),
  leader,
});

const State = suite('dashboard state');

State('keeps its messages across a new hello, without duplicates', () => {
  const state = new LiveState();
  state.take(aHello({ history: { messages: [aMessage(1), aMessage(2)] } }), 0);
  tick(state, 100, aView(8001, { messages: [aMessage(3)] }), aView(8002, { messages: [aMessage(3), aMessage(4)] }));
  state.take(aHello({ history: { messages: [aMessage(4), aMessage(5)] } }), 200);
  assert.equal(
    state.messages.rows.map(({ id }) => id),
    [1, 2, 3, 4, 5],
  );
});

State('clears its messages when they conflict with a different log', () => {
  const state = new LiveState();
  state.take(aHello({ history: { messages: [aMessage(1), aMessage(2)] } }), 0);
  state.take(aHello({ history: { messages: [aMessage(2, { lamport: 7 })] } }), 100);
  assert.equal(
    state.messages.rows.map(({ lamport }) => lamport),
    [7],
  );
});

State('clears its messages when its node has a different log, even a shorter one', () => {
  const state = new LiveState();
  const of = (log: string | null, boot: number, ...ids: readonly number[]): LiveView =>
    aView(8001, { boot, status: { log }, messages: ids.map((id) => aMessage(id)) });
  const shown = (): readonly number[] => state.messages.rows.map(({ id }) => id);
  state.take(aHello({ views: [] }), 0);
  tick(state, 100, of('c1-65537', 1, 498, 499, 500));
  tick(state, 200, of(null, 2));
  assert.equal(shown(), [498, 499, 500], 'a node that has just started may yet have the same one');
  tick(state, 300, of('c1-65537', 2, 501));
  assert.equal(shown(), [498, 499, 500, 501]);
  tick(state, 400, of('c1-131075', 3, 1, 2));
  assert.equal(shown(), [1, 2]);
});

State('never replaces a view with an older one', () => {
  const state = new LiveState();
  state.take(aHello({ views: [] }), 0);
  tick(state, 100, aView(8002, { boot: 2, seq: 5, status: { lamport: 50 } }));
  tick(state, 200, aView(8002, { boot: 2, seq: 4, status: { lamport: 40 } }));
  tick(state, 300, aView(8002, { boot: 1, seq: 9, status: { lamport: 90 } }));
  assert.is(state.nodes.value.get(8002)?.view.status.lamport, 50);
  tick(state, 400, aView(8002, { boot: 3, seq: 1, status: { lamport: 10 } }));
  assert.is(state.nodes.value.get(8002)?.view.status.lamport, 10);
});

State("merges a node's events across restarts, without duplicates", () => {
  const state = new LiveState();
  state.take(aHello({ history: { stories: [[8001, [story(1, 8003), story(2, null)]]] } }), 0);
  tick(state, 100, aView(8001, { boot: 2, story: [story(2, null), story(3, 8003, 6)] }));
  assert.equal(
    state.events.value.get(8001)?.map(({ wallMs }) => wallMs),
    [1, 2, 3],
  );
});

State('passes each feed message to a subscriber until it unsubscribes', () => {
  const state = new LiveState();
  const heard: string[] = [];
  const stop = state.onMessage(({ type }) => heard.push(type));
  state.take(aHello(), 0);
  tick(state, 100);
  stop();
  tick(state, 200);
  assert.equal(heard, ['hello', 'tick']);
});

const Cluster = suite("the dashboard's view of the cluster");
const member = (node: number, leader: number | null, round = 5): Member => ({
  node,
  standing: leader === node ? 'leading' : 'follower',
  view: aView(node, { status: { leader, epoch: epochOf(round, leader ?? 0) } }),
  madeAtMs: 0,
  heardBy: [],
  fitness: { state: 'fit' },
});

Cluster('includes all voters, even those without data', () => {
  const nodes = new Map([[8001, seenAt(aView(8001), 1000)]]);
  const members = membersOf({ self: 8001, voters: [8003, 8001, 8002], nodes, asOfMs: 1000, sinceMs: 0 });
  assert.equal(
    members.map(({ node, standing }) => [node, standing]),
    [
      [8001, 'follower'],
      [8002, 'unknown'],
      [8003, 'unknown'],
    ],
  );
});

Cluster('includes the nodes that the serving node knows now, not the initial ones', () => {
  const own = aView(8001);
  const links = own.links
    .flatMap((link) => [link, { ...link, peer: link.peer + 2 }])
    .filter(({ peer }) => peer !== 8003);
  const nodes = new Map([[8001, seenAt({ ...own, links }, 1000)]]);
  const members = membersOf({ self: 8001, voters, nodes, asOfMs: 1000, sinceMs: 0 });
  assert.equal(
    members.map(({ node }) => node),
    [8001, 8002, 8004, 8005],
  );
});

Cluster('lists learners after voters', () => {
  const own = aView(8001, { status: { trouble: 'NOT_A_VOTER' } });
  const nodes = new Map([[8001, seenAt(own, 1000)]]);
  const members = membersOf({ self: 8001, voters, nodes, asOfMs: 1000, sinceMs: 0 });
  assert.equal(
    members.map(({ node }) => node),
    [8002, 8003, 8001],
  );
});

Cluster('shows a follower without a vote as a learner', () => {
  const standingWith = (trouble: string | null): string => standingOf(aView(8001, { status: { trouble } }).status);
  assert.equal([null, 'NOT_A_VOTER', 'IDENTITY_LOST', 'DAMAGED'].map(standingWith), [
    'follower',
    'copying',
    'copying',
    'follower',
  ]);
});

Cluster('marks a node unreachable if its view is old or its link is cut', () => {
  const down = { peer: 8002, up: false };
  const nodes = (madeAtMs: number, isCut: boolean) =>
    new Map([
      [8001, seenAt(aView(8001, { links: isCut ? [down] : [] }), 10_000)],
      [8002, seenAt(aView(8002), madeAtMs)],
    ]);
  const standingOf = (madeAtMs: number, isCut: boolean): string | undefined =>
    membersOf({ self: 8001, voters, nodes: nodes(madeAtMs, isCut), asOfMs: 10_000, sinceMs: 0 })[1]?.standing;
  assert.is(standingOf(9900, false), 'follower');
  assert.is(standingOf(6000, false), 'unheard');
  assert.is(standingOf(8500, true), 'unheard');
  // A view that arrived by another route proves that the node is alive.
  assert.is(standingOf(9900, true), 'follower');
});

Cluster('does not blame nodes for a gap in its own feed: the three-second timeout restarts', () => {
  const state = new LiveState();
  const standings = (): readonly string[] => {
    const [nodes, asOfMs, sinceMs] = [state.nodes.value, state.heardAtMs.value, state.heardSinceMs.value];
    return membersOf({ self: 8001, voters, nodes, asOfMs, sinceMs }).map(({ standing }) => standing);
  };
  state.take(aHello({ views: [seen(aView(8002), 600_000)] }), 1_000_000);
  assert.equal(standings(), ['unknown', 'unknown', 'unknown'], 'a first visit, long after somebody looked');
  tick(state, 1_000_200, aView(8001), aView(8002), aView(8003));
  assert.equal(standings(), ['follower', 'follower', 'leading']);
  const backAt = 1_060_000;
  tick(state, backAt, aView(8001));
  assert.equal(standings(), ['follower', 'unknown', 'unknown'], 'the page was hidden for a minute');
  for (let ms = 200; ms <= 3200; ms += 200) tick(state, backAt + ms, aView(8001), aView(8002));
  assert.equal(standings(), ['follower', 'follower', 'unheard'], 'now it has been silent');
});

Cluster('reports disagreement when two leaders are named, but not when a node knows none', () => {
  assert.equal(disagreement([member(8001, 8003), member(8002, 8003), member(8003, 8003)]), []);
  assert.equal(disagreement([member(8001, 8003), member(8002, null), member(8003, 8003)]), []);
  const split = disagreement([member(8001, 8003), member(8002, 8002, 6), member(8003, 8003)]);
  assert.equal(
    split.map(({ node, leader }) => [node, leader]),
    [
      [8001, 8003],
      [8002, 8002],
      [8003, 8003],
    ],
  );
  assert.equal(disagreement([member(8001, 8003), { ...member(8002, 8002), standing: 'unheard' }]), []);
});

Cluster("does not take a stopped leader's last view for a lasting disagreement", () => {
  const others = [member(8001, 8002, 6), member(8002, 8002, 6)].map((one) => ({ ...one, madeAtMs: 1100 }));
  const oldLeader = (madeAtMs: number): Member => ({ ...member(8003, 8003), madeAtMs });
  assert.equal(disagreement([...others, oldLeader(200)], 1000), []);
  assert.is(disagreement([...others, oldLeader(1050)], 1000).length, 3);
});

Cluster('counts the time without a leader from its loss, not from when the page was opened', () => {
  const told = (event: string, wallMs: number, leader: number | null) => ({ ...story(wallMs, leader), event });
  const past = [told('follows', 1000, 8003), told('lost the leader', 5000, null), told('campaigns', 6000, null)];
  const view = (leader: number | null, uptimeSeconds: number) =>
    aView(8001, { wallMs: 9000, status: { leader, uptimeSeconds } });
  assert.is(leaderlessSince(past, view(null, 100)), 5000);
  assert.is(leaderlessSince(past, view(8003, 100)), null);
  assert.is(leaderlessSince(past, view(null, 2)), 7000, 'it has been started again since');
  assert.is(leaderlessSince([], view(null, 3)), 6000);
});

Cluster('numbers epochs by their round', () => {
  assert.is(roundOf(epochOf(5, 8003)), 5);
  assert.is(roundOf(0), 0);
});

const Aloud = suite('live region');
const calm: Picture = { connection: 'live', leader: 8003, unheard: [], violations: 0 };
const said = (after: Partial<Picture>, before: Partial<Picture> = {}): readonly string[] =>
  announcements({ ...calm, ...before }, { ...calm, ...after }, words.en);

Aloud('announces the leader, unreachable nodes, violations and the connection state', () => {
  assert.equal(said({}), []);
  assert.equal(said({ leader: 8002 }), ['Node 8002 is the leader']);
  assert.equal(said({ leader: null }), ['This node has no leader']);
  assert.equal(said({ leader: undefined }), [], 'not told yet is not none');
  assert.equal(said({ unheard: [8002] }), ['Node 8002 is unreachable']);
  assert.equal(said({}, { unheard: [8002] }), ['Node 8002 is reachable again']);
  assert.equal(said({ violations: 1 }), ['1 causality violation']);
  assert.equal(said({ violations: 3 }, { violations: 3 }), []);
  assert.equal(said({ connection: 'reconnecting' }), ['Connection to the node lost']);
  assert.equal(said({}, { connection: 'reconnecting' }), ['Connection to the node restored']);
  assert.equal(said({}, { connection: 'connecting' }), []);
  assert.equal(said({ connection: 'stale' }), ['The node has stopped sending data']);
});

for (const each of [State, Cluster, Aloud]) each.run();
