/** Disks that were tampered with or wiped. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogLines } from '../../actors/ports.ts';
import { type LogItem, SegmentedLog } from '../../actors/store/segments/segments.ts';
import { encodeBatch } from '../../protocol/formats/batch.ts';
import { encodeWrite } from '../../protocol/formats/write.ts';
import { memoryDisk } from '../../storage/memoryDisk.ts';
import type { TestNode } from '../../testing/cluster.ts';
import { call } from '../support/httpCall.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { post, textsAt, timedOut } from './calls.ts';

const Planted = suite('a planted causality violation');
const Wiped = suite('a wiped disk');

/** Node options that collect each log line in `lines`. */
function loggingTo(lines: Record<string, unknown>[]) {
  const log: LogLines = { write: (_level, event, message, fields) => void lines.push({ event, message, ...fields }) };
  return { ports: { log } };
}

/** Appends a message to a stopped node's log, with a Lamport time that is not above the previous one. */
async function plant({ files }: TestNode, text: string): Promise<number> {
  const log = new SegmentedLog(memoryDisk(undefined, files), { segmentBytes: 1024 * 1024 });
  const recovered = await new Promise<Parameters<Parameters<SegmentedLog['recover']>[1]>[0]>((resolve) =>
    log.recover({ onBatch: () => {} }, resolve),
  );
  if (recovered.kind !== 'recovered') throw new Error(recovered.error.message);
  const tag = { origin: 1, boot: 1, n: 1_000_000 };
  const bytes = encodeWrite({
    tag,
    stream: 'messages',
    seen: 0,
    physicalSeconds: 1,
    contents: [Buffer.from(text)],
  });
  const { last, lastLamport, nextId } = recovered;
  const batch = encodeBatch(
    {
      epoch: last.epoch,
      type: 'data',
      baseIndex: last.index + 1,
      baseLamport: lastLamport - 1,
      firstId: nextId,
      count: 1,
    },
    [{ bytes, tag, count: 1 }],
  );
  const items: LogItem[] = [{ previous: last, batch }];
  const written = await new Promise<{ kind: string }>((resolve) => log.write(items, last.index, resolve));
  assert.is(written.kind, 'written');
  return nextId;
}

Planted('is counted and logged while the nodes keep serving, which shows that the check can fail', () =>
  withTestCluster({}, async (cluster) => {
    const violationsAt = async ({ port }: TestNode) => Number((await call(port, '/metrics')).json.causality_violations);
    await post(cluster.node(1), 'before');
    await cluster.settle();
    for (const node of cluster.nodes) assert.is(await violationsAt(node), 0);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    assert.is(await plant(cluster.node(3), 'planted'), 2);

    // This majority includes the log with the planted message, so it is committed and later replicated to the third node.
    const lines: Record<string, unknown>[] = [];
    for (const id of [2, 3]) await cluster.node(id).start(loggingTo(lines));
    await cluster.settle();
    assert.is((await post(cluster.node(2), 'after')).status, 200);
    await cluster.node(1).start(loggingTo(lines));
    await cluster.settle();
    const logged = lines.filter(({ event }) => event === 'causality_violation').map(({ first_id }) => first_id);
    assert.equal(logged, [2, 2, 2]);
    for (const node of cluster.nodes) {
      assert.ok((await violationsAt(node)) > 0);
      const prometheus = await call(node.port, '/metrics', { headers: { Accept: 'text/plain' } });
      assert.match(prometheus.body.toString(), /dlog_causality_violations_total [1-9]/);
      assert.equal(await textsAt(node), ['before', 'planted', 'after']);
    }
  }),
);

async function assertLost({ port }: TestNode): Promise<void> {
  const { status, json } = await call(port, '/health');
  assert.equal([status, json.trouble], [503, 'IDENTITY_LOST']);
}

Wiped('makes its node report the loss and stop voting, while the other two continue', () =>
  withTestCluster({}, async (cluster) => {
    const [wiped, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
    await post(second, 'before');
    await wiped.kill();
    wiped.files.clear();
    const lines: Record<string, unknown>[] = [];
    await wiped.start(loggingTo(lines));
    await cluster.settle();
    await assertLost(wiped);
    assert.match(JSON.stringify(lines), 'IDENTITY_LOST');
    assert.is((await post(second, 'meanwhile')).status, 200);

    // The wiped node does not count towards a majority. Otherwise a write that two nodes acknowledged could be lost.
    await third.kill();
    await cluster.advance(1_000);
    assert.is((await call(second.port, '/health')).status, 503);
    for (const node of [wiped, second]) assert.is((await timedOut(cluster, node, '/', 'not by these')).status, 503);
    await third.start();
    await cluster.settle();
    assert.is((await post(second, 'by these')).status, 200);
    assert.equal(await textsAt(second), ['before', 'meanwhile', 'by these']);
  }),
);

Wiped('on two nodes at once does not start a second history', () =>
  withTestCluster({}, async (cluster) => {
    const [wiped, survivor] = [cluster.nodes.slice(0, 2), cluster.node(3)];
    const assertRefuse = async (nodes: readonly TestNode[]): Promise<void> => {
      await cluster.advance(1_500);
      for (const node of nodes) assert.is((await timedOut(cluster, node, '/', 'another history')).status, 503);
    };
    await post(survivor, 'kept');
    await cluster.advance(500); // While the cluster is idle, each node saves its commit index.
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    for (const node of wiped) {
      node.files.clear();
      await node.start();
    }
    await assertRefuse(wiped);
    await survivor.start();
    await assertRefuse(cluster.nodes);
    for (const node of wiped) await assertLost(node);
    assert.equal(await textsAt(survivor), ['kept']);
  }),
);

for (const each of [Planted, Wiped]) each.run();
