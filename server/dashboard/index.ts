/**
 * `distributed-log/dashboard`: the dashboard at a path of an application, behind that application's login. See docs/dashboard.md.
 *
 * It is a reverse proxy that adds the client's token. The page itself comes from the node too, so the two always match.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import { checkOptions } from '../../client/host.ts';
import { type StreamSource, sourceOf } from '../../client/raw.ts';
import type { Log } from '../../client/types.ts';
import { serverOf } from './mount.ts';
import { serveRequest } from './requests.ts';
import { refuseUpgrade, serveUpgrade } from './upgrades.ts';
import { Upstream } from './upstream.ts';

export interface DashboardOptions {
  /** The whole path at which the application receives the dashboard's requests, such as `/admin/jobs`. Default: `/`. */
  readonly basePath?: string;
  /** Refuses all changes, and hides their buttons. Default: false. */
  readonly readOnly?: boolean;
}

/** It never rejects. */
export interface DashboardHandler {
  /** Serves a request that the application's login has let through. Pass `body` if a framework has parsed it, and not set `request.body`. */
  (request: IncomingMessage, response: ServerResponse, body?: unknown): Promise<void>;
  /** Listens for a server's `upgrade` events. It needs no login before it, and leaves other paths alone. */
  (request: IncomingMessage, socket: Duplex, head: Buffer): Promise<void>;
}

/** Returns a handler that serves the dashboard of this client's log. Whoever reaches it acts with the client's token. */
export function dashboard<T>(log: Log<T>, options: DashboardOptions = {}): DashboardHandler {
  const { basePath = '/', readOnly = false } = checkOptions('dashboard', options, ['basePath', 'readOnly']);
  if (typeof basePath !== 'string' || !/^(?:\/(?!\.)[\w.~@%-]+)*\/?$/.test(basePath))
    throw new TypeError(`basePath must be a plain path such as "/admin/jobs", not ${JSON.stringify(basePath)}`);
  if (typeof readOnly !== 'boolean') throw new TypeError('readOnly must be true or false');
  const upstream = new Upstream(sourceOf<StreamSource>(log));
  const mount = { upstream, basePath: basePath.replace(/\/$/, ''), readOnly };

  return async function handler(request: IncomingMessage, to: ServerResponse | Duplex, rest?: unknown) {
    if ('writeHead' in to) return serveRequest(mount, request, to, rest);
    to.on('error', () => {}); // Node has removed its own listener, so a reset would end the process.
    if (request.url === `${mount.basePath}/live`) return serveUpgrade(mount, request, to, rest as Buffer);
    // Without another listener, nobody would ever answer or close this connection.
    if (
      serverOf(request)
        ?.listeners('upgrade')
        .every((listener) => listener === handler)
    )
      refuseUpgrade(to, 404);
  };
}
