/** Data directories that are missing or in use. identity.slow.test.ts covers modified ones. */
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import { freePort, NodeProcess, printNote, withCluster, withRunningCluster } from '../support/realCluster.ts';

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

for (const each of [Absent, Taken]) each.run();
