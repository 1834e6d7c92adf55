/** `backup` and `read` with real nodes that die, lose their majority, or run an earlier release. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer } from 'node:net';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { messagesIn } from '../history/messages.ts';
import { type RealNode, withCluster, withRunningCluster } from '../support/realCluster.ts';
import { type Ran, run } from './running.ts';

const urlOf = ({ port }: { readonly port: number }): string => `http://127.0.0.1:${port}`;
const textsOf = async (node: RealNode): Promise<string[]> => messagesIn(await node.messages()).map(({ text }) => text);

/**
 * Runs a command behind a proxy that speaks HTTP/1.0 to the node, as nginx does by default. A list then has no framing, and
 * just ends with its connection. In the middle of the first long list, the node is killed and the proxy closes cleanly.
 */
async function killedMidway(node: RealNode, command: (proxyUrl: string) => Promise<Ran>): Promise<Ran> {
  const proxy = createServer((client) => {
    const upstream = connect(node.port, '127.0.0.1');
    client.on('error', () => {}).on('close', () => upstream.destroy());
    client.on('data', (request) =>
      upstream.write(`${request}`.replace('HTTP/1.1', 'HTTP/1.0').replace(/keep-alive/i, 'close')),
    );
    upstream.on('error', () => {}).on('close', () => client.end());
    upstream.on('data', (chunk) => {
      if (upstream.bytesRead < 300_000) client.write(chunk);
      else if (node.running) node.signal('SIGKILL');
    });
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const ran = await command(urlOf(proxy.address() as AddressInfo)).finally(() => proxy.close());
  assert.is((await node.process?.ended)?.signal, 'SIGKILL');
  return ran;
}

const Failures = suite('backup and read');

Failures('never take a cut list for a whole one, and --stale saves a node that has no majority', async () => {
  await withRunningCluster({}, async (cluster) => {
    const [first, urls] = [cluster.node(1), cluster.nodes.map(urlOf)];
    const texts = Array.from({ length: 20_000 }, (_, i) => `${i} ${'x'.repeat(500)}`);
    assert.is((await run(urls, ['append'], { input: texts.join('\n') })).code, 0);
    const whole = await first.messages();
    const file = join(cluster.folder, 'backup.ndjson');

    for (const words of [['backup', file], ['read']]) {
      const { code, err } = await killedMidway(first, (url) => run([url], [...words, '--timeout', '3']));
      assert.is(code, 3, err);
      cluster.start(1);
      await cluster.ready();
    }
    assert.is((await run(urls, ['backup', file])).code, 0);
    assert.ok(readFileSync(file).equals(whole), 'the next run completes the file');

    // Node 1 misses the last message, and then node 2 is left without a majority too.
    await cluster.kill(1);
    assert.is((await cluster.node(2).post('last')).status, 200);
    await cluster.kill(3);
    const refused = await run(urls, ['backup', file, '--timeout', '3']);
    assert.is(refused.code, 3, refused.err);
    assert.match(refused.err, 'backup --stale');
    const stale = await run(urls, ['backup', file, '--stale', '--json', '--timeout', '3']);
    assert.equal([stale.code, JSON.parse(stale.out).count], [0, 20_001], stale.err);
    assert.match(stale.err, 'acknowledged messages after id 20001 may be missing');

    await cluster.kill(2);
    cluster.start(1);
    const other = join(cluster.folder, 'stale.ndjson');
    const restarted = await run([urlOf(first)], ['backup', other, '--stale', '--timeout', '60']);
    assert.is(restarted.code, 0, restarted.err);
    await withRunningCluster({ nodes: 1 }, async (restored) => {
      const node = restored.node(1);
      const { code, err } = await run([urlOf(node)], ['restore', other]);
      assert.is(code, 0, err);
      assert.match(err, 'may be missing');
      const found = await textsOf(node);
      assert.ok(found.length > 0 && found.every((text, i) => text === texts[i]));
      assert.is((await node.post('next')).json.id, 1_000_000_000, 'the id of "last" is not given again');
    });
  });
});

for (const release of ['0.1.0', '0.7.1']) {
  Failures(
    `extend and restore a file that was saved from release ${release}, with its nodes and with ours`,
    async () => {
      const withNode = (ofRelease: string | undefined, use: (node: RealNode) => Promise<void>): Promise<void> =>
        withCluster({ nodes: 1 }, async (cluster) => {
          cluster.node(1).release = ofRelease;
          cluster.start();
          await cluster.ready();
          await use(cluster.node(1));
        });
      await withNode(release, async (old) => {
        const file = join(old.dataDir, '..', 'backup.ndjson');
        for (const text of ['café €5', 'a\r\nb\u2028']) await old.post(text);
        writeFileSync(file, await old.messages()); // Both curl and the command of 0.7.1 saved exactly this list.
        assert.is((await run([urlOf(old)], ['append'], { input: 'later\n' })).code, 0);
        for (const more of [['--stale'], []]) assert.is((await run([urlOf(old)], ['backup', file, ...more])).code, 0);
        assert.ok(readFileSync(file).equals(await old.messages()));
        for (const target of [release, undefined])
          await withNode(target, async (node) => {
            assert.equal(await run([urlOf(node)], ['restore', file]), {
              code: 0,
              out: '3 messages restored\n',
              err: '',
            });
            assert.equal(await textsOf(node), await textsOf(old));
          });
      });
    },
  );
}
Failures.run();
