/** A log with ten seconds of retention is written to for much longer than that. Its disks must not fill up. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { TestNode } from '../../testing/cluster.ts';
import { call } from '../support/httpCall.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { post } from './calls.ts';

const Retention = suite('a log with time-based retention');

/** Retention runs every ten seconds, so up to 30 rounds of three messages remain: eight files, counting the next segment. */
const rounds = 60;
const text = 'x'.repeat(8 * 1024);
const segmentBytes = 16 * text.length;
const mostBytes = 0.75 * 3 * rounds * text.length;

const bytesOf = ({ files }: TestNode): number => [...files.values()].reduce((sum, { length }) => sum + length, 0);

Retention('uses bounded disk space, and no reader silently skips trimmed messages', () =>
  withTestCluster({ node: { segmentBytes } }, async (cluster) => {
    const [first, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
    const keep = { method: 'PATCH', body: JSON.stringify({ keep: { bytes: 0, seconds: 10 } }) };
    assert.is((await call(first.port, '/cluster', keep)).status, 200);
    const pay = async (node: TestNode) => (await post(node, 'pay 10', { 'Idempotency-Key': 'order-17' })).json.id;
    assert.is(await pay(first), 1);

    for (let round = 0; round < rounds; round++) {
      const body = JSON.stringify([text, text, text]);
      assert.is((await call(cluster.node((round % 3) + 1).port, '/messages', { body })).status, 200);
      for (const node of cluster.nodes) assert.ok(bytesOf(node) < mostBytes, `${bytesOf(node)} bytes`);
      await cluster.advance(900);
    }

    const firstId = Number((await call(second.port, '/cluster')).json.first_id);
    assert.ok(firstId > rounds, `${firstId}`);
    const gone = await call(second.port, '/messages?after=1');
    assert.equal([gone.status, gone.json.code], [410, 'MESSAGE_GONE']);
    assert.ok(Number(gone.json.first_id) >= firstId);
    assert.is(await pay(third), 1, 'the key is remembered');

    // A restarted node still knows the key, and a node with an empty disk receives only the retained log.
    await third.kill();
    await third.start();
    await cluster.settle();
    assert.is(await pay(third), 1);
    await first.kill();
    first.files.clear();
    await first.start();
    await cluster.settle();
    assert.ok(bytesOf(first) < mostBytes);
    for (const { port } of cluster.nodes) assert.is((await call(port, '/metrics')).json.causality_violations, 0);
  }),
);

Retention.run();
