/** A cluster on the last release moves to required TLS and then rotates its secret, while clients write and read at every node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../tools/harness/releases.ts';
import { encrypted, oldSecret, roll, steps } from '../support/changeover.ts';
import { withCluster } from '../support/realCluster.ts';
import { allIsWell, startClients } from '../support/upgrade.ts';

const Changeover = suite('a changeover');

Changeover(`from ${lastRelease} to required TLS and a new secret loses and duplicates nothing`, async () => {
  await withCluster({ release: lastRelease, env: { CLUSTER_SECRET: oldSecret } }, async (cluster) => {
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    const clients = startClients(cluster);
    await clients.served(20);
    for (const step of steps) {
      await roll(cluster, step, () => clients.served(10));
      assert.equal(await encrypted(cluster), ['11', '11', '11'], step.words);
    }
    await allIsWell(cluster, await clients.stop(), 3 * (1 + steps.length));
    const refused = cluster.nodes
      .flatMap((node) => node.logLines())
      .filter(({ event }) => event === 'greeting_refused');
    assert.equal(refused, [], 'nobody is taken for a stranger meanwhile');
  });
});

Changeover.run();
