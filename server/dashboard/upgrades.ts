/** Relays the page's WebSocket to a node's `/live`. The ticket is the socket's subprotocol, which keeps it out of access logs. */
import http, { type IncomingMessage } from 'node:http';
import https from 'node:https';
import type { Duplex } from 'node:stream';
import { WebSocket, WebSocketServer } from 'ws';
import { type Mount, serverOf } from './mount.ts';
import { expiryOf, isValidTicket } from './tickets.ts';

/** A page sends only tickets and subscriptions, of about 100 bytes each. */
const pages = new WebSocketServer({ noServer: true, clientTracking: false, maxPayload: 1024 });
const checkIntervalMs = 250;

export function refuseUpgrade(socket: Duplex, status: number): void {
  const head = `HTTP/1.1 ${status} ${http.STATUS_CODES[status]}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n`;
  socket.end(head, () => socket.destroy());
}

export async function serveUpgrade(mount: Mount, request: IncomingMessage, socket: Duplex, head: Buffer) {
  const { origin, 'sec-websocket-protocol': ticket = '' } = request.headers;
  if (expiryOf(ticket) <= Date.now()) return refuseUpgrade(socket, 403);
  const wasListening = serverOf(request)?.listening;
  // `server.close()` waits for upgraded connections, but neither ends them nor emits an event before that.
  const isStopping = (): boolean => mount.upstream.closing.aborted || serverOf(request)?.listening !== wasListening;
  try {
    await mount.upstream.rights();
    if (!isValidTicket(mount, origin, ticket)) return refuseUpgrade(socket, 403);
    pages.handleUpgrade(request, socket, head, (page) => {
      const node = openNodeSocket(mount);
      let expiry = expiryOf(ticket);
      const end = (): void => {
        clearInterval(timer);
        page.terminate();
        node.terminate();
      };
      const timer = setInterval(() => (expiry <= Date.now() || isStopping()) && end(), checkIntervalMs);
      for (const side of [page, node]) side.on('close', end).on('error', end);
      node.on('message', (data) => forward(data as Buffer, node, page));
      page.on('message', (data) => {
        const text = `${data}`;
        if (isValidTicket(mount, origin, text)) expiry = expiryOf(text);
        else if (expiryOf(text) === 0 && node.readyState === node.OPEN) forward(data as Buffer, page, node);
      });
    });
  } catch {
    refuseUpgrade(socket, 502);
  }
}

function openNodeSocket({ upstream: { url, nodes } }: Mount): WebSocket {
  return new WebSocket(`${url}/live`, {
    headers: nodes.token ? { Authorization: `Bearer ${nodes.token}` } : {},
    // The global agents use the same proxy as the client's requests, which cannot reach an embedded node.
    agent: nodes.reach.isEmbedded ? undefined : (url.startsWith('https:') ? https : http).globalAgent,
    handshakeTimeout: 5_000,
  });
}

/** Nothing piles up here for a slow page: the node notices it, and skips updates. */
function forward(text: Buffer, from: WebSocket, to: WebSocket): void {
  from.pause();
  to.send(text, { binary: false }, () => from.resume());
}
