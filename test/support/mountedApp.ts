/** An application on `node:http` with a mounted dashboard, and what a page does with one. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { WebSocket } from 'ws';

export const basePath = '/admin/jobs';
export const login = 'user=ann';

export interface App extends AsyncDisposable {
  readonly server: Server;
  readonly origin: string;
}

/** Serves on a free port of loopback, until it is disposed of. */
export async function listen(server: Server = createServer()): Promise<App> {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    server,
    origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      const closed = new Promise((resolve) => server.close(resolve));
      server.closeAllConnections();
      await closed;
    },
  };
}

export interface Sent {
  readonly method?: string;
  readonly headers?: IncomingHttpHeaders;
  readonly body?: string;
}

/** Sends a request as a user who has logged in. Unlike `fetch`, it leaves the path as it is. */
export async function ask({ origin }: Pick<App, 'origin'>, path: string, { body, headers, method }: Sent = {}) {
  const sent = request(origin, {
    path: basePath + path,
    method: method ?? (body === undefined ? 'GET' : 'POST'),
    headers: { cookie: login, ...(body && { 'content-type': 'application/json' }), ...headers },
    agent: false,
  });
  const [response] = (await once(sent.end(body), 'response')) as [IncomingMessage];
  return { status: response.statusCode, headers: response.headers, text: await text(response) };
}

export const ticketFrom = async (app: Pick<App, 'origin'>, page = app.origin): Promise<string> =>
  JSON.parse((await ask(app, '/session', { headers: { 'page-origin': page } })).text).mount.ticket;

/** Resolves with the socket once the node has said hello, and rejects with the status of a refusal. */
export async function openLive(app: Pick<App, 'origin'>, ticket?: string, origin = app.origin): Promise<WebSocket> {
  const socket = new WebSocket(`${app.origin}${basePath}/live`, ticket, { origin, headers: { cookie: login } });
  await once(socket, 'message');
  return socket;
}
