/** A program that Node sends through a proxy must not open its socket past that proxy. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';

const Proxied = suite('the socket behind a proxy');

const program = `
  import { nodeRuntime } from '${new URL('../../../client/runtime/nodeRuntime.ts', import.meta.url)}';
  nodeRuntime.openSocket(process.argv[1], {}, false).onerror = () => {};
`;

Proxied('goes to the proxy that NODE_USE_ENV_PROXY names, with and without TLS', async () => {
  const asked: string[] = [];
  await using proxy = createServer().listen(0, '127.0.0.1');
  for (const event of ['upgrade', 'connect'])
    proxy.on(event, ({ method, url }, socket) => {
      asked.push(`${method} ${url}`);
      socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    });
  await once(proxy, 'listening');
  const address = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const env = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: `http://${address}`, HTTPS_PROXY: `http://${address}` };
  // The proxy stands for the node too, so that a direct connection would show up as a plain path.
  for (const scheme of ['ws', 'wss'])
    await promisify(execFile)(
      process.execPath,
      ['--input-type=module', '--eval', program, `${scheme}://${address}/v1/socket`],
      { env },
    );
  assert.equal(asked, [`GET http://${address}/v1/socket`, `CONNECT ${address}`]);
});

Proxied.run();
