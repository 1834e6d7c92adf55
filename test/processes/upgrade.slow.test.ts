/** A cluster moves between releases while clients write and read at every node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withCluster } from '../support/realCluster.ts';
import { keptReleases } from '../support/releases.ts';
import { allIsWell, startClients } from '../support/upgrade.ts';

const Upgrade = suite('a rolling upgrade');

for (const release of keptReleases) {
  Upgrade(`from ${release}, back to it and forward again, node by node, loses and duplicates nothing`, async () => {
    await withCluster({}, async (cluster) => {
      for (const node of cluster.nodes) node.release = release;
      cluster.start();
      await cluster.ready();
      await cluster.leads(3);
      const clients = startClients(cluster);
      await clients.served(20);
      for (const next of [undefined, release, undefined]) {
        for (const node of cluster.nodes) {
          assert.is(await cluster.violations(node.id), 0); // Check now: the counter resets on restart.
          assert.equal(await node.kill('SIGTERM'), { code: 0, signal: null });
          await clients.served(20);
          node.release = next;
          node.start();
          await cluster.ready(node.id);
          await clients.served(20);
        }
        await cluster.leads(3);
      }
      await allIsWell(cluster, await clients.stop(), 12);
    });
  });
}

for (const [who, old] of [
  ['all its nodes', [1, 2, 3]],
  ['one of its nodes', [1]],
] as const) {
  Upgrade(`keeps the way back open for an empty cluster that started with 0.1.0 on ${who}`, async () => {
    await withCluster({}, async (cluster) => {
      const restartAs = async (release: string | undefined): Promise<void> => {
        for (const id of old) {
          await cluster.kill(id, 'SIGTERM');
          cluster.node(id).release = release;
          cluster.start(id);
          await cluster.ready(id);
        }
        await cluster.leads(3);
      };
      for (const id of old) cluster.node(id).release = '0.1.0';
      cluster.start();
      await cluster.ready();
      await cluster.leads(3);

      await restartAs(undefined);
      // A leader agrees on a format before it appends the first message.
      assert.is((await cluster.node(3).post('first')).status, 200);
      assert.is(((await cluster.node(3).call('/cluster')).json.format as { agreed: number }).agreed, 1);

      await restartAs('0.1.0');
      assert.is((await cluster.node(1).post('second')).json.id, 2);
    });
  });
}

Upgrade.run();
