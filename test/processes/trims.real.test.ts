/** A log with ten seconds of retention is written to for much longer than that. Its disks must not fill up. */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ClusterView } from '../../http/cluster/clusterView.ts';
import { run } from '../command/running.ts';
import {
  longTimeouts,
  pause,
  printNote,
  type RealNode,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';

const Trims = suite('a log with time-based retention');

const mib = 1024 * 1024;
/** Rounds of 3 MiB. Retention runs every ten seconds, so up to 30 rounds remain: eight files, counting the next segment. */
const written = 60;
const bytesOf = ({ dataDir }: RealNode): number =>
  readdirSync(dataDir).reduce(
    (sum, name) => sum + (statSync(join(dataDir, name), { throwIfNoEntry: false })?.size ?? 0),
    0,
  );

Trims('uses bounded disk space, and no reader silently skips trimmed messages', async () => {
  await withRunningCluster({ env: { ...longTimeouts, SEGMENT_MB: '16' } }, async (cluster) => {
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

    // Write 3 MiB at a time, for six times the retention period.
    const text = 'x'.repeat(mib);
    let most = 0;
    for (let i = 0; i < written; i++) {
      const node = cluster.nodes[i % 3] as RealNode;
      for (let n = 0; n < 3; n++) assert.is((await post(node, text)).status, 200);
      most = Math.max(most, ...cluster.nodes.map(bytesOf));
      await pause(900);
    }
    printNote(`${3 * written} MiB written, at most ${Math.round(most / mib)} MiB on a disk`);
    assert.ok(most < 0.75 * 3 * written * mib, `${most}`);

    const { first_id } = await viewOf(second);
    assert.ok(first_id > written, `${first_id}`);
    const gone = await second.call('/messages?after=1');
    assert.equal([gone.status, gone.json.code], [410, 'MESSAGE_GONE']);
    assert.ok((gone.json.first_id as number) >= first_id);
    assert.is(((await post(third, 'pay 10', key)).json as { readonly id: number }).id, id, 'the key is remembered');

    // A new node receives the retained log, and a restarted node still knows the key.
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
