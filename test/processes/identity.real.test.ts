/** Data directories that were tampered with, wiped or copied. */
import { cpSync, rmSync } from 'node:fs';
import { basename, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Batch, encodeBatch } from '../../actors/protocol/formats/batch.ts';
import { encodeWrite } from '../../actors/protocol/formats/write.ts';
import { type LogItem, SegmentedLog } from '../../actors/store/segments/segments.ts';
import { fileDisk } from '../../storage/fileDisk.ts';
import { messagesIn } from '../history/messages.ts';
import { startLoad } from '../support/loadClient.ts';
import {
  call,
  freePort,
  type LogLine,
  longTimeouts,
  NodeProcess,
  pause,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';

const Planted = suite('a planted causality violation');
const Wiped = suite('a wiped data directory');
const Copied = suite('a duplicate node');

// --------------------------------------------------------------------------------------------------------- planted

/** Appends a message to a stopped node's log, with a Lamport time that is not above the previous one. */
async function plant(folder: string, text: string): Promise<number> {
  const log = new SegmentedLog(fileDisk(folder), { segmentBytes: 8 * 1024 * 1024 });
  const found: Batch[] = [];
  const recovered = await new Promise<Parameters<Parameters<SegmentedLog['recover']>[1]>[0]>((resolve) =>
    log.recover({ onBatch: (batch) => found.push(batch) }, resolve),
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

Planted('is counted and logged while the nodes keep serving, which shows that the check can fail', async () => {
  await withRunningCluster({}, async (cluster) => {
    for (let n = 0; n < 5; n++) assert.is((await cluster.node(1).post(`before ${n}`)).status, 200);
    assert.is(await cluster.violations(), 0);
    for (const node of cluster.nodes) assert.is((await node.kill('SIGTERM')).code, 0);
    const id = await plant(cluster.node(3).dataDir, 'planted');
    assert.is(id, 6);

    // This majority includes the log with the planted message, so it is committed and later replicated to the third node.
    cluster.start(2, 3);
    await cluster.ready();
    assert.is((await cluster.node(2).post('after')).status, 200);
    cluster.start(1);
    await cluster.ready();
    for (const node of cluster.nodes) {
      const line = await node.logged('causality_violation');
      assert.is(line.first_id, 6);
      assert.ok(((await node.metrics()).causality_violations as number) > 0);
      const prometheus = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
      assert.match(prometheus.body.toString(), /dlog_causality_violations_total [1-9]/);
      const log = messagesIn(await node.messages());
      assert.equal(
        log.slice(5).map(({ text }) => text),
        ['planted', 'after'],
      );
    }
  });
});

// ----------------------------------------------------------------------------------------------------------- wiped

Wiped('makes its node report the loss and stop voting, while the other two continue', async () => {
  await withRunningCluster({}, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 8 });
    await load.progress(200);
    await cluster.kill(1);
    rmSync(cluster.node(1).dataDir, { recursive: true });
    cluster.start(1);
    await untilTrue('node 1 to say what happened', async () => {
      const answer = await cluster.node(1).health();
      return answer?.status === 503 && answer.json.trouble === 'IDENTITY_LOST';
    });
    // /health reports it at once, but the log file is written a moment later.
    await untilTrue('its log to say so', () =>
      cluster
        .node(1)
        .logLines()
        .some((line) => JSON.stringify(line).includes('IDENTITY_LOST')),
    );
    await load.progress(200);
    const operations = await load.stop();
    assert.equal(await cluster.faults(operations, 2, 3), []);

    // The wiped node does not count towards a majority. Otherwise a write that two nodes acknowledged could be lost.
    await cluster.kill(3);
    await untilTrue('node 2 to be without a leader', async () => (await cluster.node(2).health())?.status === 503);
    for (const id of [1, 2]) assert.is((await cluster.node(id).post('not by these', { timeoutMs: 1_500 })).status, 503);
    cluster.start(3);
    await cluster.ready(2, 3);
    assert.is((await cluster.node(2).post('by these')).status, 200);
  });
});

Wiped('on two nodes at once does not start a second history', async () => {
  await withRunningCluster({}, async (cluster) => {
    assert.is((await cluster.node(3).post('kept')).json.id, 1);
    // The record of the second message says that the first is committed. Without node 1, the majority must include 3's own disk.
    await cluster.kill(1);
    assert.is((await cluster.node(3).post('kept too')).json.id, 2);
    await Promise.all([cluster.kill(2), cluster.kill(3)]);
    rmSync(cluster.node(1).dataDir, { recursive: true });
    rmSync(cluster.node(2).dataDir, { recursive: true });
    cluster.start(1, 2);
    for (const id of [1, 2]) {
      await untilTrue(`${id} to answer`, async () => (await cluster.node(id).health()) !== undefined);
      assert.is((await cluster.node(id).post('first of another history', { timeoutMs: 1_500 })).status, 503);
    }
    cluster.start(3);
    await untilTrue(
      '3 to serve',
      async () =>
        (
          await cluster
            .node(3)
            .call('/health/live')
            .catch(() => undefined)
        )?.status === 200,
    );
    for (const id of [1, 2]) {
      await untilTrue(
        `${id} to say what happened`,
        async () => (await cluster.node(id).health())?.json.trouble === 'IDENTITY_LOST',
      );
      assert.is((await cluster.node(id).post('first of another history', { timeoutMs: 500 })).status, 503);
    }
    assert.is((await cluster.node(3).post('not by one', { timeoutMs: 500 })).status, 503);
    const log = await cluster.node(3).call('/messages', { headers: { Accept: 'application/x-ndjson' } });
    assert.is(messagesIn(log.body)[0]?.text, 'kept');
    assert.not.match(log.body.toString(), 'another history');
  });
});

// ---------------------------------------------------------------------------------------------------------- copied

Copied(
  'on a copied data directory gets no vote, does not disturb the original, and is reported by all nodes',
  async () => {
    await withRunningCluster({ env: longTimeouts }, async (cluster) => {
      const first = cluster.node(3);
      const folder = join(cluster.folder, 'copy');
      // Copy everything except the lock, which is a socket.
      cpSync(first.dataDir, folder, { recursive: true, filter: (path) => !basename(path).startsWith('.') });
      const port = await freePort();
      const brokenAt = (id: number): LogLine[] =>
        cluster
          .node(id)
          .logLines()
          .filter(({ event, peer }) => event === 'peer_disconnected' && peer === 3);
      // On a busy machine, a connection may drop while the cluster forms.
      const before = new Map([1, 2].map((id) => [id, brokenAt(id).length]));
      const second = new NodeProcess({
        ...first.env,
        PORT: `${port}`,
        PEER_PORT: `${await freePort()}`,
        DATA_DIR: folder,
        LOG_DIR: join(cluster.folder, 'logs-of-second'),
      });
      try {
        const places = [first.process?.pid, second.pid].map((pid) => `127\\.0\\.0\\.1, process ${pid}`);
        const both = new RegExp(
          `"code":"TWO_PROCESSES","nodes":\\[3\\],"hint":"[^"]*the first at ${places.join('.*second at ')}\\.`,
        );
        for (const at of [port, ...cluster.nodes.map((node) => node.port)]) {
          await untilTrue(`/health at ${at} to name both`, async () => {
            const answer = await call(at, '/health').catch(() => undefined);
            return answer?.status === (at === port ? 503 : 200) && both.test(answer.body.toString());
          });
        }
        for (const { id } of cluster.nodes) await cluster.node(id).logged('two_processes');
        await pause(1_000); // The duplicate keeps redialling.
        const broken = [1, 2].flatMap((id) => brokenAt(id).slice(before.get(id)));
        assert.equal(
          broken.filter(({ reason }) => !/refused|the cluster was formed/.test(String(reason))),
          [],
        );
        assert.is((await first.health())?.json.is_leader, true);
      } finally {
        second.child.kill('SIGKILL');
        await second.ended;
      }
    });
  },
);

for (const each of [Planted, Wiped, Copied]) each.run();
