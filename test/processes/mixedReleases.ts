/** The last release and this one share a cluster, in every role, while clients write and read at every node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../tools/harness/releases.ts';
import { withCluster } from '../support/realCluster.ts';
import { allIsWell, showsAll, startClients } from '../support/upgrade.ts';

/** Which nodes run the old release. Node 3 leads. */
const placements = [[1], [2], [3], [1, 2], [1, 3], [2, 3]];

/** CI replaces a leader whose followers run the old release. The soak runs all other clusters. */
const isInCi = (old: readonly number[]): boolean => `${old}` === '1,2';

export function runMixedReleases(tier: 'real' | 'soak'): void {
  const Mixed = suite('two releases in one cluster');
  for (const old of placements.filter((old) => isInCi(old) === (tier === 'real'))) {
    Mixed(`${lastRelease} as ${old.join(' and ')}: kill -9 of the leader loses and duplicates nothing`, async () => {
      await withCluster({}, async (cluster) => {
        for (const id of old) cluster.node(id).release = lastRelease;
        cluster.start();
        await cluster.ready();
        await cluster.leads(3);
        for (const { port } of cluster.nodes) await showsAll(port);
        const clients = startClients(cluster);
        await clients.served(50);
        assert.is(await cluster.violations(3), 0); // Check now: the counter resets on restart.
        await cluster.kill(3);
        await cluster.leads(2);
        await clients.served(50);
        cluster.start(3);
        await cluster.leads(3);
        await clients.served(50);
        await allIsWell(cluster, await clients.stop(), 4);
      });
    });
  }
  Mixed.run();
}
