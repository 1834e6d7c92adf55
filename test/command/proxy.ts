/** A proxy in front of a node, through which a test can see, delay or answer a command's requests. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

/** The request is passed on after this has resolved, unless it has been answered. */
export type Intercept = (req: IncomingMessage, res: ServerResponse) => unknown;

export async function behindProxy<T>(url: string, intercept: Intercept, use: (url: string) => Promise<T>): Promise<T> {
  const proxy = createServer(async (req, res) => {
    await intercept(req, res);
    if (res.writableEnded) return;
    const { method, headers } = req;
    const onward = request(url + req.url, { method, headers }, (answer) =>
      answer.pipe(res.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    req.pipe(onward.on('error', () => res.destroy()));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  try {
    return await use(`http://127.0.0.1:${(proxy.address() as AddressInfo).port}`);
  } finally {
    proxy.close();
    proxy.closeAllConnections();
  }
}
