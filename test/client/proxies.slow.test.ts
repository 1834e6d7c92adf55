/** Live tails through compressing proxies: one that honours `no-transform`, and one that ignores it. */
import { createServer, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createGzip } from 'node:zlib';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { longTimeouts, withRunningCluster } from '../support/realCluster.ts';

const Proxies = suite('client: behind a proxy that compresses');

/** A proxy that, like most, buffers small chunks while it compresses. */
async function compressing(
  port: number,
  isPolite: boolean,
): Promise<{ readonly url: string; readonly server: Server }> {
  const server = createServer((req, res) => {
    const { method, url, headers } = req;
    const onward = request({ host: '127.0.0.1', port, method, path: url, headers }, (answer) => {
      const keep = isPolite && /no-transform/.test(answer.headers['cache-control'] ?? '');
      const { 'content-length': _length, ...others } = answer.headers;
      res.writeHead(answer.statusCode ?? 502, keep ? answer.headers : { ...others, 'content-encoding': 'gzip' });
      res.flushHeaders();
      answer.on('error', () => res.destroy());
      if (keep) answer.pipe(res);
      else answer.pipe(createGzip()).pipe(res);
    });
    onward.on('error', () => res.destroy());
    res.on('close', () => onward.destroy());
    req.pipe(onward);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}

for (const isPolite of [true, false]) {
  Proxies(`live messages arrive when it ${isPolite ? 'honours' : 'ignores'} no-transform`, async () => {
    await withRunningCluster({ nodes: 1, env: longTimeouts }, async (cluster) => {
      const { url, server } = await compressing(cluster.node(1).port, isPolite);
      const notices: string[] = [];
      const log = connect(url, { notice: (text) => notices.push(text) });
      await log.append('first');
      const seen: string[] = [];
      for await (const { text } of log.follow()) {
        seen.push(text);
        if (seen.length === 5) break;
        void log.append(`live ${seen.length}`);
      }
      assert.equal(seen, ['first', 'live 1', 'live 2', 'live 3', 'live 4']);
      assert.is(
        notices.some((text) => text.includes('buffers live messages')),
        !isPolite,
      );
      await log.close();
      server.closeAllConnections();
      server.close();
    });
  });
}

Proxies.run();
