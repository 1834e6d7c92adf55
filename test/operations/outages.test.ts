/** What clients get from a node that has no majority, or whose disk is full. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { memoryDisk } from '../../storage/memoryDisk.ts';
import type { TestCluster, TestNode } from '../../testing/cluster.ts';
import { call } from '../support/httpCall.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { post, textsAt, timedOut } from './calls.ts';

const Minority = suite('a minority');

/** Asserts that the node is unhealthy, serves the committed message, and refuses a write and a linearizable read. */
async function refusesAndReads(cluster: TestCluster, alone: TestNode): Promise<void> {
  await cluster.advance(1_000);
  const health = await call(alone.port, '/health');
  assert.equal([health.status, health.json.reason], [503, 'no_leader']);
  assert.is((await call(alone.port, '/health/live')).status, 200);
  const write = await timedOut(cluster, alone, '/', 'refused');
  assert.equal([write.status, write.json.code, write.json.outcome], [503, 'NO_LEADER', 'not_done']);
  assert.type(write.json.error, 'string');
  assert.ok(write.headers['retry-after']);
  assert.equal(await textsAt(alone), ['committed']);
  const read = await timedOut(cluster, alone, '/messages?consistency=linearizable');
  assert.equal([read.status, read.json.code], [503, 'NO_LEADER']);
}

Minority('that is an isolated leader refuses writes, and the majority continues without it', () =>
  withTestCluster({}, async (cluster) => {
    const alone = cluster.node(3);
    await post(alone, 'committed');
    await cluster.settle();
    cluster.cut(3);
    const { status, json, headers } = await timedOut(cluster, alone, '/', 'sent at the moment of the cut');
    assert.is(status, 503);
    assert.is(headers['retry-after'] !== undefined, json.outcome === 'not_done');
    await refusesAndReads(cluster, alone);

    await cluster.settle(cluster.nodes.slice(0, 2));
    assert.is((await post(cluster.node(1), 'the majority goes on')).status, 200);
    cluster.heal();
    await cluster.settle();
    assert.is((await call(alone.port, '/health')).status, 200);
    for (const node of cluster.nodes) assert.equal(await textsAt(node), ['committed', 'the majority goes on']);
  }),
);

Minority('left after two nodes were killed refuses writes, serves reads, and recovers when they return', () =>
  withTestCluster({}, async (cluster) => {
    const [alone, ...others] = cluster.nodes as [TestNode, TestNode, TestNode];
    await post(alone, 'committed');
    await Promise.all(others.map((node) => node.kill()));
    await refusesAndReads(cluster, alone);

    // A follower that restarts alone still serves its messages, because it has saved its commit index.
    await alone.stop();
    await alone.start();
    await refusesAndReads(cluster, alone);

    for (const node of others) await node.start();
    await cluster.settle();
    assert.is((await post(alone, 'heard again')).json.id, 2);
  }),
);

const Follower = suite('a follower with a full disk');

Follower('answers 507 while the others accept writes, and catches up once there is space', () =>
  withTestCluster({ node: { segmentBytes: 64 * 1024 } }, async (cluster) => {
    const [full, other] = cluster.nodes as [TestNode, TestNode, TestNode];
    const saysFull = async (): Promise<boolean> => (await call(full.port, '/health')).json.disk_full === true;
    await full.kill();
    await full.start({ ports: { disk: memoryDisk(2 ** 20, full.files) } });
    await cluster.settle();
    full.files.set('ballast', Buffer.alloc(2 ** 20));
    for (let i = 0; i < 20; i++) assert.is((await post(other, `${i}`.padEnd(10_000))).status, 200);
    await cluster.advance(500);

    assert.ok(await saysFull());
    const refused = await post(full, 'no room');
    assert.equal([refused.status, refused.json.code, refused.json.outcome], [507, 'DISK_FULL', 'not_done']);
    assert.is((await call(full.port, '/messages?limit=1')).status, 200);

    full.files.delete('ballast');
    await cluster.settle();
    await cluster.advance(2_000);
    assert.not.ok(await saysFull());
    assert.is((await post(full, 'there is room')).json.id, 21);
    await cluster.settle();
    assert.equal(await textsAt(full), await textsAt(other));
  }),
);

for (const each of [Minority, Follower]) each.run();
