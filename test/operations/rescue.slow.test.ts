/** Two of three machines are lost for good, and an operator follows docs/operations.md. */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView } from '../../api/cluster.ts';
import { type Ran, run } from '../command/running.ts';
import { messagesIn } from '../history/messages.ts';
import { withInProcessCluster, withRunningInProcess } from '../support/inProcessCluster.ts';
import { startLoad } from '../support/loadClient.ts';
import { hearsAll, urlsOf } from '../support/operator.ts';
import type { RealCluster, RealNode } from '../support/realCluster.ts';

const Rescue = suite('a rescue');

const rescue = ({ nodes }: RealCluster, { dataDir, env }: RealNode, ...more: readonly string[]): Promise<Ran> => {
  const { PEERS = '', CLUSTER_SECRET = '' } = env;
  return run(urlsOf(nodes), ['rescue', dataDir, ...more], { env: { PEERS, CLUSTER_SECRET } });
};
const idOf = async (node: RealNode, text: string): Promise<unknown> => (await node.post(text)).json.id;
const listOf = async (node: RealNode): Promise<readonly (readonly [number, string])[]> =>
  messagesIn(await node.messages()).map(({ id, text }) => [id, text]);

Rescue('keeps every message of the surviving log, and the cluster grows again', async () => {
  await withRunningInProcess({}, async (cluster) => {
    const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
    const load = startLoad({ targets: cluster.targets, connections: 8 });
    await load.progress(300);
    assert.match((await rescue(cluster, first)).err, /another process|runs|uses/i, 'its folder is locked');
    await cluster.kill(1);
    await load.progress(100);
    const early = await rescue(cluster, first);
    assert.equal([early.code, /nothing to rescue: 2 and 3 answer/.test(early.err)], [1, true], early.err);
    await load.stop();
    await cluster.kill(2);
    rmSync(second.dataDir, { recursive: true });

    // Node 3 is still running.
    const lesser = await rescue(cluster, first);
    assert.equal([lesser.code, /with node 1 that is a majority/.test(lesser.err)], [1, true], lesser.err);
    await cluster.kill(3);
    rmSync(third.dataDir, { recursive: true });

    // The messages that node 1 missed are lost, as the command warns.
    const asked = await rescue(cluster, first);
    const lastId = Number(/up to (\d+)/.exec(asked.err)?.[1]);
    assert.equal([asked.code, lastId > 0], [2, true], asked.err);
    assert.match(asked.err, /\(2 and 3\) must never start again with their old data folders/);
    const wrong = await rescue(cluster, first, '--last-id', `${lastId + 1}`);
    assert.equal([wrong.code, /Nothing was changed/.test(wrong.err)], [1, true], wrong.err);
    const done = await rescue(cluster, first, '--last-id', `${lastId}`);
    assert.is(done.code, 0, done.err);

    first.start();
    await cluster.ready(1);
    assert.is(await idOf(first, 'after'), 1_000_000_000);
    const before = (await listOf(first)).slice(0, -1);
    assert.equal(
      before.map(([id]) => id),
      Array.from({ length: lastId }, (_, i) => i + 1),
    );

    for (const node of [second, third]) {
      assert.not.ok(existsSync(node.dataDir));
      node.start();
    }
    const viewOf = async (node: RealNode): Promise<ClusterView> =>
      (await node.call('/cluster')).json as unknown as ClusterView;
    await hearsAll(first);
    const voters = await run(urlsOf(cluster.nodes), ['voters', '1,2,3', '--yes']);
    assert.is(voters.code, 0, voters.err);
    await cluster.ready();
    await cluster.leads(3);
    assert.is(await idOf(second, 'of three'), 1_000_000_001);
    for (const node of cluster.nodes) {
      assert.equal((await listOf(node)).slice(0, lastId), before);
      assert.is((await viewOf(node)).rescue?.first_id, lastId + 1);
      assert.is((await node.call('/health')).json.rescue !== undefined, true);
      const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
      assert.match(body.toString(), /^dlog_rescued 1$/m);
    }
    assert.match((await run(urlsOf(cluster.nodes), ['status'])).out, /^rescued 20.*may be lost/m);

    // A backup contains the gap in the ids, and so does a cluster restored from it.
    const file = join(first.dataDir, '..', 'backup.ndjson');
    const saved = await run(urlsOf(cluster.nodes), ['backup', file]);
    assert.equal([saved.code, /are missing/.test(saved.err)], [0, true], saved.err);
    const again = await run(urlsOf(cluster.nodes), ['backup', file, '--json']);
    assert.equal([again.code, JSON.parse(again.out).new], [0, 0], again.err);
    const all = await listOf(first);
    await withInProcessCluster({ nodes: 1 }, async (other) => {
      const node = other.node(1);
      node.start();
      await other.ready();
      for (const _ of [1, 2]) {
        const restored = await run(urlsOf(other.nodes), ['restore', file]);
        assert.equal([restored.code, restored.out], [0, `${all.length} messages restored\n`], restored.err);
      }
      assert.equal(await listOf(node), all);
      assert.is((await node.call('/cluster')).json.rescue, null);
    });
  });
});

Rescue.run();
