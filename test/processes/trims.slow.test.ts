/** A log that is kept for ten seconds, and written to for many times that: its disks do not fill. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView } from '../../http/figures/clusterView.ts';
import { run } from '../command/running.ts';
import { pause, type RealNode, tell, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Trims = suite('a log that is kept for a while');

const mib = 1024 * 1024;
/** Rounds of 3 MiB. The leader dates and looks every ten seconds, so up to 30 of them stay: eight files with the next one. */
const written = 60;
const bytesOf = ({ dataDir }: RealNode): number =>
  readdirSync(dataDir).reduce(
    (sum, name) => sum + (statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );

Trims('takes no more room, and nobody reads over what is gone', async () => {
  await withRunningCluster({ env: { SEGMENT_MB: '16' } }, async (cluster) => {
    const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
    const urls = cluster.nodes.map(({ port }) => `http://127.0.0.1:${port}`);
    const viewOf = async (node: RealNode): Promise<ClusterView> =>
      (await node.call('/cluster')).json as unknown as ClusterView;
    const post = (node: RealNode, message: string, headers: Record<string, string> = {}) =>
      node.call('/', { method: 'POST', body: JSON.stringify({ message }), headers });

    assert.is((await run(urls, ['upgrade', '--yes'])).code, 0);
    const keep = { method: 'PATCH', body: JSON.stringify({ keep: { bytes: 0, seconds: 10 } }) };
    assert.is((await first.call('/cluster', keep)).status, 200);
    const key = { 'Idempotency-Key': 'order-17' };
    const { id } = (await post(first, 'pay 10', key)).json as { readonly id: number };

    // Three megabytes at a time, for six times as long as it is kept.
    const text = 'x'.repeat(mib);
    let most = 0;
    for (let i = 0; i < written; i++) {
      const node = cluster.nodes[i % 3] as RealNode;
      for (let n = 0; n < 3; n++) assert.is((await post(node, text)).status, 200);
      most = Math.max(most, ...cluster.nodes.map(bytesOf));
      await pause(900);
    }
    tell(`${3 * written} MiB written, at most ${Math.round(most / mib)} MiB on a disk`);
    assert.ok(most < 0.75 * 3 * written * mib, `${most}`);

    const { first_id } = await viewOf(second);
    assert.ok(first_id > written, `${first_id}`);
    const gone = await second.call('/messages?after=1');
    assert.equal([gone.status, gone.json.code], [410, 'MESSAGE_GONE']);
    assert.ok((gone.json.first_id as number) >= first_id);
    assert.is(((await post(third, 'pay 10', key)).json as { readonly id: number }).id, id, 'the key is remembered');

    // A new machine gets what is left, and a node that starts again still has it.
    const fourth = await cluster.join(4);
    fourth.start();
    await untilTrue('4 to copy', async () => {
      const node = (await viewOf(first)).nodes.find((one) => one.id === 4);
      return node?.is_up === true && node.missing === 0;
    });
    assert.ok(bytesOf(fourth) < 0.75 * 3 * written * mib);
    await cluster.kill(3);
    third.start();
    await cluster.ready(1, 2, 3);
    assert.is(((await post(third, 'pay 10', key)).json as { readonly id: number }).id, id);
    assert.is(await cluster.violations(1, 2, 3), 0);
  });
});

Trims.run();
