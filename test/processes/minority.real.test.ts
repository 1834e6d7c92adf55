/** A node without a majority serves committed messages and refuses writes. A single cut link does not disturb the cluster. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { longTimeouts, pause, printNote, type RealCluster, type RealNode, untilTrue } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';

const Minority = suite('a minority');
const shared = new SharedCluster(Minority, { cables: true });

/** Writes some messages that reach all nodes, and returns their number. */
async function written(cluster: RealCluster, name: string): Promise<number> {
  const load = startLoad({ targets: cluster.targets, connections: 8, name });
  await load.progress(100);
  assert.equal(await shared.faults(await load.stop()), []);
  return linesIn(await cluster.node(1).messages());
}
const linesIn = (ndjson: Buffer): number => ndjson.toString().trimEnd().split('\n').length;

/** Checks that the node serves all these messages but refuses a write and a linearizable read. Returns the write's outcome. */
async function refusesAndReads(alone: RealNode, messages: number, text: string): Promise<unknown> {
  const beganAt = performance.now();
  const [write, read, linearizable] = await Promise.all([
    shared.post(alone, text, { timeoutMs: 500 }),
    alone.call('/messages', { headers: { Accept: 'application/x-ndjson' } }),
    alone.call('/messages?consistency=linearizable&timeout=500'),
  ]);
  const tookMs = performance.now() - beganAt;
  assert.is(write.status, 503);
  assert.ok(['not_done', 'unknown'].includes(write.json.outcome as string), JSON.stringify(write.json));
  assert.type(write.json.code, 'string');
  assert.type(write.json.error, 'string');
  assert.is(write.headers['retry-after'] !== undefined, write.json.outcome === 'not_done');
  assert.is(read.status, 200);
  assert.is(linesIn(read.body), messages);
  assert.is(linearizable.status, 503);
  assert.type(linearizable.json.code, 'string');
  // The default timeout is ten seconds, so this shows that the shorter one was used.
  assert.ok(tookMs < 9_000, `${tookMs} ms for time-outs of 500 ms`);
  printNote(`refused with ${write.json.code} (${write.json.outcome}) and ${linearizable.json.code}`);
  return write.json.outcome;
}

const unhealthy = async (node: RealNode): Promise<void> =>
  untilTrue(`${node.id} to be unhealthy`, async () => (await node.health())?.status === 503);

Minority('that is an isolated leader refuses writes, and the majority continues without it', async () => {
  await shared.use(async (cluster) => {
    const messages = await written(cluster, 'isolated');
    const alone = cluster.node(3);
    cluster.cut(3);
    const underWay = shared.post(alone, 'sent at the moment of the cut', { timeoutMs: 1_000 });
    await unhealthy(alone);
    const outcome = await refusesAndReads(alone, messages, 'nobody hears this');
    assert.is((await underWay).status, 503);

    await cluster.leader(1, 2);
    assert.is((await shared.post(cluster.node(1), 'the majority goes on')).status, 200);
    cluster.heal();
    await untilTrue('it to follow', async () => (await alone.health())?.status === 200);
    const logs = await Promise.all(cluster.nodes.map((node) => node.messages()));
    assert.ok(logs.every((log) => log.equals(logs[0] ?? log)));
    const all = logs[0]?.toString() ?? '';
    assert.match(all, 'the majority goes on');
    // A write that was reported as not done must never appear.
    if (outcome === 'not_done') assert.not.match(all, 'nobody hears this');
    if ((await underWay).json.outcome === 'not_done') assert.not.match(all, 'at the moment of the cut');
  });
});

Minority('left after two nodes were killed refuses writes, serves reads, and recovers when they return', async () => {
  await shared.use(async (cluster) => {
    const messages = await written(cluster, 'alone');
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    const alone = cluster.node(1);
    await unhealthy(alone);
    assert.is((await alone.health())?.json.reason, 'no_leader');
    await refusesAndReads(alone, messages, 'before the restart');

    // A follower that restarts alone still serves its messages, because it saves its commit index on shutdown.
    assert.is((await alone.kill('SIGTERM')).code, 0);
    alone.start();
    await untilTrue(
      'it to serve',
      async () => (await alone.call('/health/live').catch(() => undefined))?.status === 200,
    );
    await refusesAndReads(alone, messages, 'after the restart');

    cluster.start(2, 3);
    await cluster.ready();
    assert.is((await shared.post(alone, 'heard again')).status, 200);
  });
});

const CutLink = suite('a cut link');
const steady = new SharedCluster(CutLink, { cables: true, env: longTimeouts });

/** Long enough for every node to suspect a silent peer. */
const longerThanPatience = 1_500;

CutLink('between two followers affects no client and causes no election', async () => {
  await steady.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 8, name: 'followers' });
    await load.progress(200);
    const elections = await cluster.node(2).metrics();
    // 1 and 2 cannot reach each other, but leader 3 reaches both.
    for (const cable of cluster.cables) if (cable.from + cable.to === 3) cable.impose({ cut: true });
    await pause(longerThanPatience);
    await load.progress(300);
    assert.is((await cluster.node(2).metrics()).leader_elections, elections.leader_elections);
    cluster.heal();
    await load.progress(100);
    assert.equal(await steady.faults(await load.stop()), []);
  });
});

CutLink('between the leader and one follower does not disturb the leader', async () => {
  await steady.use(async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 8, name: 'leader' });
    await load.progress(200);
    const before = (await cluster.node(3).metrics()).leader_elections;
    for (const cable of cluster.cables) if (cable.from + cable.to === 4) cable.impose({ cut: true });
    await pause(longerThanPatience);
    await load.progress(500);
    assert.is((await cluster.node(3).metrics()).leader_elections, before);
    assert.is((await cluster.leader(2, 3)).id, 3);
    cluster.heal();
    await cluster.ready();
    assert.equal(await steady.faults(await load.stop()), []);
  });
});

for (const each of [Minority, CutLink]) each.run();
