/** The dashboard's live feed: what a viewer receives, and which connections are refused. */
import * as assert from 'uvu/assert';
import type { NodeView } from '../../../actors/observation.ts';
import { until } from '../../support/httpWorld.ts';
import { aMessage, aTrace, aView, idsOf, inShownWorld, LiveClient } from '../../support/liveClient.ts';
import { slow } from '../../support/seeds.ts';
import { worldSuite } from '../../support/worldSuite.ts';

const shownSuite = worldSuite(inShownWorld);
const seen = (view: NodeView, ageMs = 0) => ({ ageMs, view });

// -------------------------------------------------------------------------------------------------------- the feed

const Live = shownSuite('live feed');

Live(
  'sends a hello, then ticks with what is new, but only once the viewer has subscribed',
  async ({ port, node, http }) => {
    const client = await new LiveClient(port).opened();
    const { hello } = client;
    assert.equal(
      [hello?.version, hello?.node, hello?.chaos, hello?.inspect, hello?.needsToken],
      [4, 1, null, false, false],
    );
    assert.equal([hello?.charts.length, hello?.voters], [node.charts().length, [1]]);
    assert.is(node.watchers.size, 0, 'nobody wants anything yet');
    client.want();
    await until(() => node.watchers.size === 1, 'a watch');
    node.show(seen(aView({ seq: 7 })), seen(aView({ node: 2, seq: 3 }), 40));
    await client.hears('both views', () => client.ticks.some(({ views }) => views.length > 0));
    const [first] = client.ticks.filter(({ views }) => views.length > 0);
    assert.equal(first?.views.map(({ view }) => [view.node, view.seq]), [[1, 7], [2, 3]]); // biome-ignore format: one line
    assert.ok((first?.views[1]?.ageMs ?? 0) >= 40);
    assert.is(first?.missed, 0);
    assert.equal(client.ticks[0]?.cluster, node.cluster());
    const later = await new LiveClient(port).opened();
    assert.equal(later.hello?.views.map(({ view }) => view.node), [1, 2]); // biome-ignore format: one line
    assert.ok(http.server.listening);
    client.hangUp();
    later.hangUp();
    await until(() => node.watchers.size === 0, 'the end of the watch');
  },
);
Live('forwards each view once, however often the node reports it', async ({ port, node }) => {
  const client = (await new LiveClient(port).opened()).want();
  await until(() => node.watchers.size === 1, 'a watch');
  const peer = aView({ node: 2, messages: { count: 1, shown: [aMessage(1)] } });
  for (let seq = 1; seq <= 4; seq++) {
    node.show(seen(aView({ seq })), seen(peer, 100 * seq));
    await until(() => client.ticks.some(({ views }) => views.some(({ view }) => view.seq === seq)), 'it');
  }
  node.show(seen({ ...peer, boot: 2 }));
  const ofPeer = () => client.ticks.flatMap(({ views }) => views.filter(({ view }) => view.node === 2));
  await until(() => ofPeer().length > 1, 'its next life');
  assert.equal(ofPeer().map(({ view }) => view.boot), [1, 2]); // biome-ignore format: one line
});
slow(Live)('ticks at most ten times a second, and less often on request', async ({ port, node }) => {
  // The less frequent viewer must have subscribed before the first view, or it would miss that view's messages.
  const rare = (await new LiveClient(port).opened()).want({ everyMs: 400 });
  await until(() => node.watchers.size === 1, 'a watch');
  const quick = (await new LiveClient(port).opened()).want();
  const begun = performance.now();
  let seq = 0;
  const showing = setInterval(() => {
    seq++;
    node.show(seen(aView({ seq, messages: { count: 2, shown: [aMessage(seq)] } })));
  }, 5);
  await rare.hears('three ticks', () => rare.ticks.filter(({ views }) => views.length > 0).length >= 3);
  clearInterval(showing);
  const tookMs = performance.now() - begun;
  assert.ok(quick.ticks.length <= tookMs / 100 + 2, `${quick.ticks.length} in ${tookMs}`);
  assert.ok(rare.ticks.length <= tookMs / 400 + 2, `${rare.ticks.length} in ${tookMs}`);
  const counted = (client: LiveClient): number =>
    client.ticks.reduce((sum, { views }) => sum + (views[0]?.view.messages.count ?? 0), 0);
  const last = rare.ticks.at(-1)?.views[0]?.view.seq ?? 0;
  assert.is(counted(rare), 2 * last, 'all messages are counted, shown or not');
});
Live(
  'collects what any viewer wants, and sends it only to those viewers',
  { showsActors: true },
  async ({ port, node }) => {
    const one = (await new LiveClient(port).opened()).want();
    const other = (await new LiveClient(port).opened()).want({ trace: true, actors: true, oneOf: 6 });
    const third = (await new LiveClient(port).opened()).want({ trace: true, oneOf: 4 });
    const wanted = () => [...node.watchers.values()][0];
    await until(() => wanted()?.oneOf === 2, 'the union');
    assert.equal(wanted(), { trace: true, actors: true, oneOf: 2 });
    node.show(seen(aView({ trace: aTrace(1), actors: [] })));
    const viewOf = (client: LiveClient) => client.ticks.find(({ views }) => views.length > 0)?.views[0]?.view;
    await until(() => [one, other, third].every(viewOf), 'a view for each');
    assert.equal(
      [one, other, third].map((client) => ['trace', 'actors'].filter((name) => name in (viewOf(client) ?? {}))),
      [[], ['trace', 'actors'], ['trace']],
    );
    other.want({ everyMs: 0 });
    await until(() => wanted()?.actors === false, 'a smaller union');
    assert.is(wanted()?.oneOf, 4);
    for (const client of [one, third]) client.want({ everyMs: 0 });
    await until(() => node.watchers.size === 0, 'nobody looks');
    const before = one.ticks.length;
    await new Promise((resolve) => setTimeout(resolve, 250));
    assert.ok(one.ticks.length <= before + 1, 'a hidden page hears nothing');
  },
);
Live(
  'sends the public URLs of the nodes, where it knows them',
  { nodeUrls: new Map([[2, 'http://127.0.0.1:8002']]) },
  async ({ port }) => {
    const client = await new LiveClient(port).opened();
    assert.equal(client.hello?.nodeUrls, { 2: 'http://127.0.0.1:8002' });
  },
);
Live('sends each event once, and the full list to a viewer that is new or was paused', async ({ port, node }) => {
  const story = (...times: readonly number[]) =>
    times.map((wallMs) => ({ wallMs, lamport: wallMs, event: 'leads', words: 'it leads', epoch: 1, leader: 1 }));
  const steady = (await new LiveClient(port).opened()).want();
  const other = (await new LiveClient(port).opened()).want();
  await until(() => node.watchers.size === 1, 'a watch');
  const told = (client: LiveClient) =>
    client.ticks.map(({ views }) => views.flatMap(({ view }) => view.story.map(({ wallMs }) => wallMs)));
  const hasHeard = (seq: number) => () => steady.ticks.some(({ views }) => views.some(({ view }) => view.seq === seq));
  await until(() => [steady, other].every(({ ticks }) => ticks.length > 0), 'their places');
  node.show(seen(aView({ seq: 1, story: story(1, 2) })));
  await until(hasHeard(1), 'the first');
  await until(() => told(other).flat().length === 2, 'the same');
  other.want({ everyMs: 0 });
  node.show(seen(aView({ seq: 2, story: story(1, 2, 3) })));
  await until(hasHeard(2), 'the second');
  assert.equal(told(steady).flat(), [1, 2, 3]);
  assert.ok(
    steady.ticks.every(({ stories }) => stories === undefined),
    'it had all of them',
  );
  other.want();
  await until(() => other.ticks.some(({ stories }) => stories !== undefined), 'all of them');
  const [whole] = other.ticks.flatMap(({ stories }) => stories ?? []);
  assert.equal(whole, [1, story(1, 2, 3)]);
  const later = await new LiveClient(port).opened();
  assert.equal(later.hello?.history.stories, [[1, story(1, 2, 3)]]);
  assert.equal(later.hello?.views.map(({ view }) => view.story), [[]]); // biome-ignore format: one line
});
Live('sends messages only to viewers that show them, but violations to all', async ({ port, node }) => {
  const one = (await new LiveClient(port).opened()).want();
  const other = (await new LiveClient(port).opened()).want({ messages: false });
  await until(() => node.watchers.size === 1, 'a watch');
  await until(() => [one, other].every(({ ticks }) => ticks.length > 0), 'their places');
  const shown = [aMessage(1), { ...aMessage(2), violation: true }];
  node.show(seen(aView({ messages: { count: 2, shown } })));
  const told = ({ ticks }: LiveClient) => ticks.flatMap(({ views }) => views.map(({ view }) => view.messages));
  await until(() => [one, other].every((client) => told(client).length > 0), 'its view');
  const ids = (client: LiveClient) => told(client).map(({ count, shown }) => [count, idsOf(shown)]);
  assert.equal([one, other].map(ids), [[[2, [1, 2]]], [[2, [2]]]]);
});
Live(
  "sends a peer's messages only if its own node does not have them yet, or if they are violations",
  async ({ port, node, url }) => {
    for (let i = 0; i < 3; i++) await fetch(`${url}/?message=x`, { method: 'POST' });
    const client = (await new LiveClient(port).opened()).want();
    await until(() => node.watchers.size === 1, 'a watch');
    const shown = [aMessage(1), { ...aMessage(2), violation: true }, aMessage(3), aMessage(4)];
    node.show(seen(aView({ node: 2, messages: { count: 4, shown } })));
    await until(() => client.ticks.some(({ views }) => views.length > 0), 'its view');
    const [messages] = client.ticks.flatMap(({ views }) => views.map(({ view }) => view.messages));
    assert.equal([messages?.count, messages && idsOf(messages.shown)], [4, [2, 4]]);
  },
);
Live('exposes actor internals only if that is switched on', async ({ port, node }) => {
  const client = (await new LiveClient(port).opened()).want({ actors: true });
  await until(() => node.watchers.size === 1, 'a watch');
  assert.is([...node.watchers.values()][0]?.actors, false);
  assert.is(client.hello?.inspect, false);
});
Live.run();

// ----------------------------------------------------------------------------------------------------- connections

const Door = shownSuite('live feed server');

Door('closes the connection with a reason after an invalid message', async ({ port, node }) => {
  for (const [said, code, reason] of [
    ['{"type":"send"}', 1008, 'unknown type "send"'],
    ['nonsense', 1008, 'not JSON'],
    [
      '{"type":"want","everyMs":1,"trace":false,"actors":false,"oneOf":1}',
      1008,
      'everyMs must be 0 or an integer from 100 to 10000',
    ],
    [Buffer.from('{}'), 1003, 'text frames only'],
    [`"${'x'.repeat(2000)}"`, 1009, 'message too long'],
  ] as const) {
    const client = await new LiveClient(port).opened();
    assert.equal(await client.say(said).ends(), { code, reason });
  }
  const flood = await new LiveClient(port).opened();
  for (let i = 0; i < 21; i++) flood.want();
  assert.equal(await flood.ends(), { code: 1008, reason: 'more than 20 messages per second' });
  await until(() => node.watchers.size === 0, 'no watch is left');
});
Door(
  'refuses foreign hosts, and pages of other sites unless they are allowed',
  { allowedOrigins: ['https://app.example'], apiToken: 'secret', tokenFor: 'writes' },
  async ({ port }) => {
    const refused = async (headers: Record<string, string>): Promise<number | undefined> => {
      const client = new LiveClient(port, { headers });
      await until(() => client.closed !== undefined, 'a refusal');
      return client.refused;
    };
    assert.is(await refused({ Origin: 'https://evil.example' }), 403);
    assert.is(await refused({ 'Sec-Fetch-Site': 'cross-site' }), 403);
    assert.is(await refused({ Host: 'evil.example' }), 421);
    for (const origin of [`http://127.0.0.1:${port}`, 'https://app.example'])
      (await new LiveClient(port, { headers: { Origin: origin } }).opened()).hangUp();
  },
);
Door(
  'limits the number of viewers, and answers a plain request with 426',
  { limits: { maxViewers: 2 } },
  async ({ port, url }) => {
    const both = await Promise.all([new LiveClient(port).opened(), new LiveClient(port).opened()]);
    const third = new LiveClient(port);
    await third.ends();
    assert.is(third.refused, 503);
    both[0].hangUp();
    await until(() => both[0].closed !== undefined, 'its end');
    let next: LiveClient | undefined;
    for (let tries = 0; next === undefined && tries < 100; tries++)
      next = await new LiveClient(port).opened().catch(() => undefined);
    assert.ok(next);
    assert.is((await fetch(`${url}/live`)).status, 426);
    assert.match(
      await (await fetch(`${url}/metrics`, { headers: { Accept: 'text/plain' } })).text(),
      /dlog_http_open_viewers\S* 2/,
    );
    next.hangUp();
    both[1].hangUp();
  },
);
slow(Door)('closes with 1001 when the node stops, and records chart points even without viewers', async (world) => {
  world.node.metricsPatch = { messagesPerSecond: 10, averageLatencyMs: 1.5, p95LatencyMs: 2.5 };
  const client = await new LiveClient(world.port).opened();
  await new Promise((resolve) => setTimeout(resolve, 1200));
  const later = await new LiveClient(world.port).opened();
  // The node may have recorded a point while it started, before the metrics were set.
  const point = later.hello?.history.points.at(-1);
  assert.equal(point?.slice(1), [10, 1.5, 2.5, null, null, 0]);
  const stopped = world.stop();
  assert.equal(await client.ends(), { code: 1001, reason: 'the node is stopping' });
  await later.ends();
  await stopped;
});
slow(Door)(
  'records only measured latencies: the leader measures them, and shares them while a viewer is watching',
  async (world) => {
    const { node } = world;
    node.metricsPatch = { messagesPerSecond: 10 };
    /** Polls until the history has more than `count` points. */
    const pointsBehind = async (count: number) => {
      for (;;) {
        const client = await new LiveClient(world.port).opened();
        client.hangUp();
        const points = client.hello?.history.points ?? [];
        if (points.length > count) return points;
        await new Promise((resolve) => setTimeout(resolve, 200));
      }
    };
    const idle = await pointsBehind(0);
    assert.equal(idle[0]?.slice(1), [10, null, null, null, null, 0], 'it leads, and nothing went in');
    node.statusPatch = { leaderId: 2 };
    const away = await pointsBehind(idle.length);
    assert.equal(away.at(-1)?.slice(1), [10, null, null, null, null, 0], 'nobody looks');
    (await new LiveClient(world.port).opened()).want();
    await until(() => node.watchers.size === 1, 'a watch');
    const metrics = { ...aView().metrics, averageMs: 1.25, p95Ms: 4 };
    let seq = 0;
    const showing = setInterval(() => node.show(seen(aView({ node: 2, seq: ++seq, metrics }))), 50);
    // Connecting and showing may have taken a second or two. The second point after this one surely covers a watched period.
    const since = await pointsBehind(0);
    const watched = await pointsBehind(since.length + 1);
    clearInterval(showing);
    assert.equal(watched.at(-1)?.slice(1), [10, 1.25, 4, null, null, 0]);
  },
);
Door.run();
