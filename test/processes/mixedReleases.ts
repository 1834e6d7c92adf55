/** An earlier release and this one share a cluster, in every role, while clients write and read at every node. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { withCluster } from '../support/realCluster.ts';
import { keptReleases } from '../support/releases.ts';
import {
  agreedFormat,
  allIsWell,
  hasStreams,
  newestFormatOf,
  refusesStreams,
  showsAll,
  startClients,
} from '../support/upgrade.ts';

/** Which nodes run the old release. Node 3 leads. */
const placements = [[1], [2], [3], [1, 2], [1, 3], [2, 3]];

/** CI replaces a leader of the oldest release, and a leader whose followers run the newest. The soak runs all other clusters. */
const isInCi = (release: string, old: readonly number[]): boolean =>
  (release === keptReleases[0] && `${old}` === '3') || (release === keptReleases.at(-1) && `${old}` === '1,2');

export function runMixedReleases(tier: 'real' | 'soak'): void {
  const Mixed = suite('two releases in one cluster');
  for (const release of keptReleases) {
    for (const old of placements.filter((old) => isInCi(release, old) === (tier === 'real'))) {
      Mixed(`${release} as ${old.join(' and ')}: kill -9 of the leader loses and duplicates nothing`, async () => {
        await withCluster({}, async (cluster) => {
          for (const id of old) cluster.node(id).release = release;
          cluster.start();
          await cluster.ready();
          await cluster.leads(3);
          for (const { port } of cluster.nodes) await showsAll(port);
          // The log is still empty. In format 1 it looks like one whose format is yet to be agreed, so calls wait for their timeout.
          if (!hasStreams(release)) await refusesStreams(cluster, newestFormatOf[release] === 1 ? '?timeout=300' : '');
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
          for (const node of cluster.nodes.filter(({ id }) => !old.includes(id)))
            assert.is(await agreedFormat(node), newestFormatOf[release]);
        });
      });
    }
  }
  Mixed.run();
}
