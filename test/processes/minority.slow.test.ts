/** Network partitions: an isolated leader, and single cut links, which must not disturb the cluster. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { refusesAndReads, unhealthy, written } from '../support/minority.ts';
import { longTimeouts, pause, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Minority = suite('a network partition');

Minority('that isolates the leader makes it refuse writes, and the majority continues without it', async () => {
  await withRunningCluster({ cables: true }, async (cluster) => {
    const messages = await written(cluster);
    const alone = cluster.node(3);
    cluster.cut(3);
    const underWay = alone.post('sent at the moment of the cut', { timeoutMs: 1_000 });
    await unhealthy(alone);
    const outcome = await refusesAndReads(alone, messages);
    assert.is((await underWay).status, 503);

    await cluster.leader(1, 2);
    assert.is((await cluster.node(1).post('the majority goes on')).status, 200);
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

/** Long enough for every node to suspect a silent peer. */
const longerThanPatience = 1_500;

Minority('between two followers affects no client and causes no election', async () => {
  await withRunningCluster({ cables: true, env: longTimeouts }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 8 });
    await load.progress(200);
    const elections = await cluster.node(2).metrics();
    // 1 and 2 cannot reach each other, but leader 3 reaches both.
    for (const cable of cluster.cables) if (cable.from + cable.to === 3) cable.impose({ cut: true });
    await pause(longerThanPatience);
    await load.progress(300);
    assert.is((await cluster.node(2).metrics()).leader_elections, elections.leader_elections);
    cluster.heal();
    await load.progress(100);
    assert.equal(await cluster.faults(await load.stop()), []);
  });
});

Minority('between the leader and one follower does not disturb the leader', async () => {
  await withRunningCluster({ cables: true, env: longTimeouts }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 8 });
    await load.progress(200);
    const before = (await cluster.node(3).metrics()).leader_elections;
    for (const cable of cluster.cables) if (cable.from + cable.to === 4) cable.impose({ cut: true });
    await pause(longerThanPatience);
    await load.progress(500);
    assert.is((await cluster.node(3).metrics()).leader_elections, before);
    assert.is((await cluster.leader(2, 3)).id, 3);
    cluster.heal();
    await cluster.ready();
    assert.equal(await cluster.faults(await load.stop()), []);
  });
});

Minority.run();
