/** An HTTP server that lasts as long as one part of a test. */
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';

export async function withServer<T>(listener: RequestListener, use: (url: string) => Promise<T>): Promise<T> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  try {
    return await use(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

/** Redirects each request to the same path at `target`. */
export const redirecting =
  (status: number, target: string): RequestListener =>
  (req, res) =>
    res.writeHead(status, { Location: `${target}${req.url}` }).end();
