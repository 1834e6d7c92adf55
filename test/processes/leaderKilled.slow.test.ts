/** The leader of three nodes crashes, as seen by 64 clients spread over all nodes. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { printNote, productionDefaults, withCluster, withRunningCluster } from '../support/realCluster.ts';

const Start = suite('cluster startup');
const Failover = suite('kill -9 of the leader');

Start('ends with all nodes ready, the highest id leading, and the same log at every node', async () => {
  await withCluster({ env: productionDefaults }, async (cluster) => {
    cluster.start();
    const readyMs = await cluster.ready();
    printNote(`ready after ${readyMs.toFixed(0)} ms`);
    await cluster.leads(3);
    for (const [i, node] of cluster.nodes.entries()) {
      const { status, json, headers } = await node.post(`to ${node.id}`);
      assert.is(status, 200);
      assert.is(json.id, i + 1);
      assert.is(json.node_id, node.id);
      assert.is(headers['lamport-time'], `${json.lamport_timestamp}`);
      // A client that sends the Lamport token back sees the message on any node.
      for (const other of cluster.nodes) {
        const read = await other.call(`/messages/${json.id}`, {
          headers: { 'Lamport-Time': `${json.lamport_timestamp}` },
        });
        assert.is(read.json.content, `to ${node.id}`);
      }
    }
    const [first, ...others] = await Promise.all(cluster.nodes.map((node) => node.messages()));
    for (const other of others) assert.ok(first?.equals(other));
    assert.is(await cluster.violations(), 0);
  });
});

Failover('loses and duplicates nothing; the node restarts, catches up and leads again', async () => {
  await withRunningCluster({ env: productionDefaults }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 64 });
    await load.progress(800);

    const killedAt = now();
    await cluster.kill(3);
    await cluster.leads(2);
    await load.progress(800);
    const failedOverAt = now();

    cluster.start(3);
    await cluster.leads(3);
    await load.progress(400);
    const handedOverAt = now();
    const operations = await load.stop();

    assert.equal(await cluster.faults(operations), []);
    assert.is(await cluster.violations(), 0);
    const failover = longestGap(operations, killedAt - 100, failedOverAt);
    const handover = longestGap(operations, failedOverAt, handedOverAt);
    printNote(
      `longest gap: ${failover.ms.toFixed(0)} ms at the kill, ${handover.ms.toFixed(0)} ms from the restart to the hand-over`,
    );
    printNote(`${operations.length} writes: ${JSON.stringify(load.counts)}`);
    // A tenth of this is typical. Above it, clients would time out.
    assert.ok(failover.ms < 10_000 && handover.ms < 10_000);
  });
});

for (const each of [Start, Failover]) each.run();
