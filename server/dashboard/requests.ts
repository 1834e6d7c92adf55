/** Serves the ordinary requests of a mounted dashboard. In both directions, only the headers that are listed here pass. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { pipeline } from 'node:stream/promises';
import type { MountedSession } from '../../api/session.ts';
import { asRecord } from '../../protocol/unknown.ts';
import { readBody } from './body.ts';
import { type Mount, serverOf } from './mount.ts';
import { Refusal } from './refusal.ts';
import { checkCall, checkOrigin } from './rules.ts';
import { issueTicket } from './tickets.ts';

const requestHeaders = /^(?:accept|content-type|idempotency-key|key-since|lamport-time|log-id)$/;
const responseHeaders = /^(?:lamport-time|last-id|log-format|log-id|retry-after|stream-.*)$/;
/** The pages wait for at most a minute. Without a bound, a live tail would outlast the login. */
const timeoutMs = 65_000;

const protection = {
  'Content-Security-Policy': "sandbox; default-src 'none'; frame-ancestors 'none'",
  'Cross-Origin-Resource-Policy': 'same-origin',
  'X-Content-Type-Options': 'nosniff',
  'Cache-Control': 'no-store',
};

export async function serveRequest(mount: Mount, request: IncomingMessage, response: ServerResponse, body: unknown) {
  // A page polls so often that its connections are seldom idle, and `server.close()` ends only those that are.
  if (serverOf(request)?.listening === false) response.shouldKeepAlive = false;
  try {
    for (const [name, value] of Object.entries(protection)) response.setHeader(name, value);
    response.removeHeader('Access-Control-Allow-Origin');
    await route(mount, request, response, body);
  } catch (error) {
    if (response.headersSent) return void response.destroy();
    const { status, code, message } =
      error instanceof Refusal ? error : new Refusal(502, 'UNREACHABLE', "no valid response came from the log's node");
    request.resume();
    sendJson(response, status, { error: message, code, outcome: code === 'UNREACHABLE' ? 'unknown' : 'not_done' });
  }
}

async function route(mount: Mount, request: IncomingMessage, response: ServerResponse, given: unknown): Promise<void> {
  const { upstream, basePath, readOnly } = mount;
  const { method, headers } = request;
  // Express and its kin strip the path of a mount from `url`.
  const whole = `${asRecord(request).originalUrl ?? request.url}`;
  const target = whole.slice(basePath.length);
  if (!whole.startsWith(basePath) || /^[^/?]/.test(target))
    throw new Refusal(404, 'NOT_FOUND', `this path is not below the dashboard's basePath, "${basePath}"`);

  const entry = method === 'POST' ? null : /^(\/|\/dashboard\/|)(\?.*)?$/.exec(target);
  const isForPage = entry !== null || /^\/dashboard(?:\?|$)/.test(target);
  checkOrigin(headers, isForPage);
  if (entry) {
    // The redirect is relative, because a proxy may add a prefix of its own.
    const folder = { '': `.${basePath.slice(basePath.lastIndexOf('/'))}`, '/': '.' }[entry[1] as string] ?? '..';
    return void response.writeHead(302, { Location: `${folder}/dashboard${entry[2] ?? ''}` }).end();
  }
  const { pathname, search } = checkCall(method, target, readOnly);
  if (pathname === '/session') return sendJson(response, 200, await describeSession(mount, request));
  if (isForPage) await upstream.rights(); // An error says more than a page that cannot load anything.

  const left = new AbortController();
  response.once('close', () => left.abort());
  const passed = Object.entries(headers).filter(([name]) => requestHeaders.test(name));
  const call = {
    path: pathname + search,
    headers: Object.fromEntries(passed.map(([name, value]) => [name, `${value}`])),
    ...(method === 'POST' && { body: await readBody(request, given) }),
  };
  const answer = await upstream.request(call, AbortSignal.any([left.signal, AbortSignal.timeout(timeoutMs)]));
  response.statusCode = answer.status;
  copyHeaders(answer, response, pathname.startsWith('/dashboard'));
  await pipeline(answer.body ?? [], response);
}

function copyHeaders({ ok, headers }: Response, response: ServerResponse, isOwnFile: boolean): void {
  for (const [name, value] of headers) if (responseHeaders.test(name)) response.setHeader(name, value);
  const type = headers.get('content-type') ?? '';
  if (isOwnFile && ok) {
    response.setHeader('Content-Type', type);
    // The policy names the node's own address, and no shared cache may keep what is behind a login.
    response.setHeader(
      'Content-Security-Policy',
      `${headers.get('content-security-policy')}`.replace(/ wss?:[^ ;]+/g, ''),
    );
    response.setHeader('Cache-Control', `${headers.get('cache-control')}`.replace('public', 'private'));
  } else {
    // Whoever creates a stream chooses its type, which could make a message a script of the application's origin.
    const [harmless = 'application/octet-stream'] = /^application\/(?:json|x-ndjson)(?=;|$)/.exec(type) ?? [];
    response.setHeader('Content-Type', harmless);
  }
}

/** The page offers only what these rights allow. */
async function describeSession(mount: Mount, { headers }: IncomingMessage): Promise<MountedSession> {
  const { upstream, readOnly } = mount;
  const may = (await upstream.rights()).filter((right) => (readOnly ? /^read/ : /^(?:read|write)/).test(right));
  const ticket = issueTicket(mount, headers['page-origin']);
  const urls = upstream.nodes.reach.isEmbedded ? null : upstream.nodes.urls;
  return { token_for: 'all', signed_in: true, name: 'dashboard', may, mount: { ticket, read_only: readOnly, urls } };
}

function sendJson(response: ServerResponse, status: number, value: object): void {
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(value));
}
