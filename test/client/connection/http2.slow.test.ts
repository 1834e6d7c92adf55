/** A proxy that offers HTTP/2. There, an abort would leave the connection open for the next attempt, even if it is dead. */
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import { setDefaultCACertificates } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../client/node.ts';
import { aCertificate } from '../../support/certificate.ts';
import { failureOf } from '../outcomes.ts';

const Http2 = suite('client: behind a proxy with HTTP/2');

Http2('a connection on which an attempt got no response is not used again', async () => {
  const certificate = aCertificate();
  setDefaultCACertificates([`${certificate.cert}`]);
  const connections: Socket[] = [];
  const proxy = createSecureServer({ ...certificate, allowHTTP1: true });
  proxy.on('secureConnection', (socket) => connections.push(socket));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const log = connect(`https://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  const abandonCall = async (): Promise<number | undefined> => {
    const stop = new AbortController();
    const failing = failureOf(log.append('hello', { signal: stop.signal }));
    const [request] = await once(proxy, 'request');
    const { remotePort } = request.socket;
    stop.abort();
    await failing;
    return remotePort;
  };
  try {
    assert.is.not(await abandonCall(), await abandonCall());
  } finally {
    await log.close({ timeoutMs: 0 });
    for (const socket of connections) socket.destroy();
    proxy.close();
  }
});

Http2.run();
