/** A proxy in front of a node, through which a test can see, delay or answer a command's requests. */
import { type IncomingMessage, request, type ServerResponse } from 'node:http';
import { withServer } from '../support/loopbackServer.ts';

/** The request is passed on after this has resolved, unless it has been answered. */
export type Intercept = (req: IncomingMessage, res: ServerResponse) => unknown;

export function behindProxy<T>(url: string, intercept: Intercept, use: (url: string) => Promise<T>): Promise<T> {
  return withServer(async (req, res) => {
    await intercept(req, res);
    if (res.writableEnded) return;
    const { method, headers } = req;
    const onward = request(url + req.url, { method, headers }, (answer) =>
      answer.pipe(res.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    req.pipe(onward.on('error', () => res.destroy()));
  }, use);
}
