/** A cluster of the last release that has many streams is upgraded while a shop works on it. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { lastRelease } from '../../tools/harness/releases.ts';
import { succeeds } from '../support/operator.ts';
import { type RealNode, withCluster } from '../support/realCluster.ts';
import { createGroup, type Envelope, postJson, startShop } from '../support/shopLoad.ts';
import { ok } from '../support/wholeReads.ts';

const Many = suite('an upgrade with 100,000 streams');
const count = 99_900;

const hundredFrom = (first: number) => ({
  appends: Array.from({ length: 100 }, (_, i) => ({ stream: `many/${first + i}`, values: [first + i], keep: i === 0 })),
});
const listingAt = async (node: RealNode): Promise<string> =>
  String((await ok(node.call(`/v1/streams?prefix=many/&limit=${count}`))).body);

/** A trim writes a checkpoint of the table. */
async function trim(node: RealNode): Promise<void> {
  const { id } = (await ok(node.post('the new start'))).json;
  await succeeds([node], ['trim', `${id}`, '--yes']);
}

Many('keeps every row, position and kept message, and then takes more', () =>
  withCluster({}, async (cluster) => {
    const [first, , third] = cluster.nodes as [RealNode, RealNode, RealNode];
    const restart = async (node: RealNode): Promise<void> => {
      await node.kill('SIGTERM');
      node.start();
      await cluster.ready();
      await cluster.leads(3);
    };
    for (const node of cluster.nodes) node.release = lastRelease;
    cluster.start();
    await cluster.ready();
    await cluster.leads(3);
    await createGroup(third, 'behind', { streams: 'many/*' });
    for (let n = 0; n < count; n += 100) await ok(postJson(third, '/v1/append', hundredFrom(n)));
    await createGroup(third, 'current', { streams: 'many/*', from: 'now' });
    await createGroup(third, 'billing', { streams: 'orders/*', lease_ms: 1_000 });
    const kept = ['orders', 'invoices'].flatMap((folder) => [0, 1, 2, 3].map((n) => `${folder}/${n}`));
    await ok(
      postJson(third, '/v1/append', { appends: kept.map((stream) => ({ stream, keep: true, values: ['first'] })) }),
    );
    const before = await listingAt(first);
    const shop = startShop(cluster.nodes);
    const hasAll = async (node: RealNode): Promise<void> => {
      assert.ok((await listingAt(node)) === before, `the streams at ${node.id} differ`);
      const lagOf = async (group: string) => (await ok(node.call(`/v1/groups/${group}`))).json.lag;
      assert.equal([await lagOf('behind'), await lagOf('current')], [count, 0]);
      assert.is(String((await ok(node.call('/v1/stream/many/99800'))).body), '[99800]');
    };
    try {
      // A node of the last release starts from the checkpoint of a new leader.
      third.release = undefined;
      await restart(third);
      await trim(third);
      await restart(first);
      await hasAll(first);
      for (const node of cluster.nodes) node.release = undefined;
      await trim(third);
      for (const node of cluster.nodes) await restart(node);
      for (const node of cluster.nodes) await hasAll(node);
      await ok(postJson(first, '/v1/append', hundredFrom(-100)));
    } finally {
      await shop.stop();
    }
    const found = new Map<string, unknown>();
    for (const stream of kept)
      for (let offset = '-1', isDone = false; !isDone;) {
        const { headers, body } = await ok(first.call(`/v1/stream/${stream}?envelope=true&offset=${offset}`));
        for (const message of JSON.parse(String(body)) as Envelope[]) found.set(message.offset, message.value);
        [offset, isDone] = [String(headers['stream-next-offset']), 'stream-up-to-date' in headers];
      }
    assert.ok(shop.acknowledged.appends.length > 100);
    for (const { offset, value } of shop.acknowledged.appends) assert.is(found.get(offset), value);
  }),
);

Many.run();
