/** Data directories that are missing, in use or copied. test/operations/identity.test.ts covers modified ones. */

import { cpSync, existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import {
  call,
  freePort,
  type LogLine,
  longTimeouts,
  NodeProcess,
  pause,
  printNote,
  untilTrue,
  withCluster,
  withRunningCluster,
} from '../support/realCluster.ts';
import { heavy } from '../support/seeds.ts';

const Absent = suite('a data disk that is not mounted');
const Taken = suite('a second process');

// ---------------------------------------------------------------------------------------------------------- absent

Absent('keeps its node from starting, and nothing is written to the mount point', async () => {
  await withCluster({ nodes: 1, env: { DATA_MARKER: '.data-disk' } }, async (cluster) => {
    const node = cluster.node(1);
    const marker = join(node.dataDir, '.data-disk');
    node.start();
    assert.equal(await node.process?.ended, { code: 1, signal: null });
    assert.match(node.process?.stderr ?? '', /cannot start: ENOENT.*\.data-disk.*DATA_MARKER.*mounted\?/);
    assert.ok(node.logLines().some(({ event }) => event === 'data_disk_missing'));
    assert.not(existsSync(node.dataDir));

    mkdirSync(node.dataDir);
    node.start();
    assert.is((await node.process?.ended)?.code, 1);
    assert.equal(readdirSync(node.dataDir), []);

    writeFileSync(marker, '');
    node.start();
    await cluster.ready();
    assert.is((await node.post('on the disk')).status, 200);
    assert.is((await node.kill('SIGTERM')).code, 0);
    node.start();
    await cluster.ready();
    assert.equal(
      messagesIn(await node.messages()).map(({ text }) => text),
      ['on the disk'],
    );
  });
});

// ----------------------------------------------------------------------------------------------------------- taken

Taken('on a data directory in use is refused with a clear message, and the first keeps running', async () => {
  await withRunningCluster({ nodes: 1 }, async (cluster) => {
    const first = cluster.node(1);
    const peerPort = await freePort();
    const second = new NodeProcess({
      ...first.env,
      PORT: `${await freePort()}`,
      PEER_PORT: `${peerPort}`,
      PEERS: `1@127.0.0.1:${peerPort}`,
      LOG_DIR: join(cluster.folder, 'logs-of-second'),
    });
    const { code } = await second.ended;
    assert.is(code, 1);
    assert.match(second.stderr, first.dataDir);
    assert.match(second.stderr, /in use|locked|another process/i);
    printNote(second.stderr.trim());
    assert.is((await first.post('still here')).status, 200);
  });
});

Taken('on a port in use is refused with a clear message, for both ports', async () => {
  await withRunningCluster({ nodes: 1 }, async (cluster) => {
    const first = cluster.node(1);
    const peerPort = await freePort();
    const variants = [
      { PORT: `${first.port}`, PEER_PORT: `${peerPort}`, PEERS: `1@127.0.0.1:${peerPort}` },
      { PORT: `${await freePort()}`, PEER_PORT: `${first.peerPort}`, PEERS: `1@127.0.0.1:${first.peerPort}` },
    ];
    for (const [i, variant] of variants.entries()) {
      const taken = i === 0 ? first.port : first.peerPort;
      const second = new NodeProcess({
        ...first.env,
        ...variant,
        DATA_DIR: join(cluster.folder, `other-${i}`),
        LOG_DIR: join(cluster.folder, 'logs-of-second'),
      });
      assert.is((await second.ended).code, 1);
      assert.match(second.stderr, `${taken}`);
      printNote(second.stderr.trim());
    }
    assert.is((await first.post('still here')).status, 200);
  });
});

Taken('can start after the first was killed: a lock does not outlive its process', async () => {
  await withRunningCluster({ nodes: 1 }, async (cluster) => {
    assert.is((await cluster.node(1).post('a')).status, 200);
    await cluster.kill(1);
    cluster.start(1);
    await cluster.ready();
    assert.is((await cluster.node(1).post('b')).json.id, 2);
  });
});

heavy(Taken)(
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

for (const each of [Absent, Taken]) each.run();
