/** This release shares data directories and clusters with those in test/releases/. test/formats/ has data that they saved. */
import { readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { run } from '../command/running.ts';
import { isSummary } from '../support/crashDisk.ts';
import { hearsAll, statusSays, succeeds, urlsOf } from '../support/operator.ts';
import { longTimeouts, type RealNode, untilTrue, withCluster } from '../support/realCluster.ts';
import { keptReleases } from '../support/releases.ts';
import { endsOf, heavy } from '../support/seeds.ts';

const Releases = suite('earlier releases');

const summaries = ({ dataDir }: RealNode): string[] => readdirSync(dataDir).filter(isSummary);

for (const release of endsOf(keptReleases)) {
  Releases(`${release} and this release take turns on a data directory that ${release} created`, async () => {
    await withCluster({ nodes: 1, env: { SEGMENT_MB: '16' } }, async (cluster) => {
      const node = cluster.node(1);
      const written: string[] = [];
      for (const each of [release, undefined, release, undefined]) {
        node.release = each;
        node.start();
        await cluster.ready();
        const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
        if (each) assert.match(body.toString(), `version="${each}"`);
        written.push(`${written.length}`);
        const log = connect(`http://127.0.0.1:${node.port}`);
        const { lamport } = await log.append(`${written.at(-1)}`);
        assert.is(log.bookmark.split('@')[1], `${lamport}`);
        const shown: string[] = [];
        for await (const { value } of log.session(log.bookmark).read()) shown.push(value);
        assert.equal(shown, written);
        if (written.length === 2) {
          // Full segments get summary files, which the earliest release does not know.
          written.push(...Array.from({ length: 28 }, (_, i) => `${i % 10}`.repeat(900_000)));
          for (const text of written.slice(2)) await log.append(text);
          await untilTrue('summaries', () => summaries(node).length > 0);
        }
        await log.close();
        assert.equal(await node.kill('SIGTERM'), { code: 0, signal: null });
      }
    });
  });
}

heavy(Releases)('0.1.0 makes changes fail at once, with the names of the nodes to restart', async () => {
  await withCluster({ env: longTimeouts }, async (cluster) => {
    const nodes = [...cluster.nodes];
    const [one, two, three] = nodes as [RealNode, RealNode, RealNode];
    const update = async (node: RealNode): Promise<void> => {
      await node.kill();
      node.release = undefined;
      node.start();
      await cluster.ready();
      await cluster.leads(3);
      // The advice names only the nodes that the restarted one is connected to.
      await hearsAll(node);
    };
    const refuses = async (words: readonly string[], reason: RegExp): Promise<void> => {
      const { code, err } = await run(urlsOf(nodes), [...words, '--yes']);
      assert.equal([code, reason.test(err)], [1, true], err);
    };
    for (const node of nodes) node.release = '0.1.0';
    cluster.start();
    await cluster.ready();
    await one.post('a');
    await one.post('b');
    await succeeds(nodes, ['status']);
    await refuses(['upgrade'], /These nodes run release 0\.1\.0/);

    await update(one);
    await untilTrue('1 to follow 3', async () => (await one.health())?.json.leader_id === 3);
    const { status, json } = await one.call('/cluster', { method: 'PATCH', body: '{"format": 4}' });
    assert.equal([status, json.code, json.outcome], [409, 'CLUSTER_REFUSED', 'not_done']);
    for (const words of [['upgrade'], ['trim', '2'], ['keep', '--days', '7'], ['voters', '1']])
      await refuses(words, /the leader, node 3, runs release 0\.1\.0, .* Restart nodes 2 and 3/);
    await succeeds(nodes, ['voters', '1,2,3']);

    await update(three);
    for (const words of [['upgrade'], ['trim', '2']]) await refuses(words, /Restart node 2 with the new release/);

    // A voter that is down does not block the upgrade, but it is refused when it comes back with the old release.
    await two.kill();
    const fourth = await cluster.join(4);
    fourth.start();
    await statusSays(nodes, /no connection to node 2[\s\S]*distributed-log upgrade\n.*distributed-log voters 1,3,4\n/);
    await fourth.kill();
    await succeeds(nodes, ['upgrade', '--yes']);
    two.start();
    await statusSays(nodes, /^OLD_RELEASE: .*refuses node 2.*\n$/);
    await update(two);
    await statusSays(nodes, /^$/);
  });
});

Releases.run();
