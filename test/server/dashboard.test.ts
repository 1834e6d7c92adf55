/** The handler that mounts the dashboard in an application, with `node:http` and real nodes. */
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type RequestListener, request } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket, WebSocketServer } from 'ws';
import { connect, type Log, type Options } from '../../client/node.ts';
import { makeToken, tokensIn } from '../../http/auth/tokenFile.ts';
import { type DashboardHandler, dashboard } from '../../server/dashboard/index.ts';
import { checkCall } from '../../server/dashboard/rules.ts';
import type { TestCluster } from '../../testing/cluster.ts';
import { type App, ask, basePath, listen, login, openLive, ticketFrom } from '../support/mountedApp.ts';
import { withTestCluster } from '../support/testCluster.ts';
import { untilTrue } from '../support/waiting.ts';

const token = 's3cret-of-the-application';
const narrow = makeToken('team', ['read:jobs/mail/', 'write:jobs/mail/']);
const blind = makeToken('producer', ['write']);
const http = { apiToken: token, tokens: tokensIn(`${narrow.line}\n${blind.line}`) };
const append = (value: string) => ({ body: `{"appends":[{"stream":"notes","values":[${value}]}]}` });

interface Mounting extends Options {
  readonly readOnly?: boolean;
  /** What the application does with a request. By default, it passes it on. */
  readonly before?: (board: DashboardHandler) => RequestListener;
}

async function mountOn({ urls }: TestCluster, { readOnly = false, before, ...options }: Mounting = {}) {
  const log: Log<string> = connect(urls, { auth: token, ...options });
  const board = dashboard(log, { basePath, readOnly });
  const app = await listen(createServer(before?.(board) ?? board).on('upgrade', board));
  return { ...app, log, [Symbol.asyncDispose]: () => app[Symbol.asyncDispose]().then(() => log.close()) };
}

const withNode = (use: (cluster: TestCluster) => Promise<void>) => () => withTestCluster({ nodes: 1, http }, use);
const refusalOf = (opening: Promise<unknown>): Promise<string> => opening.then(String, ({ message }) => message);

/** Records the requests and upgrades that reach the node. */
function arrivalsAt(cluster: TestCluster): IncomingMessage[] {
  const arrivals: IncomingMessage[] = [];
  for (const event of ['request', 'upgrade'])
    cluster.node(1).parts.http.server.prependListener(event, (arrival) => arrivals.push(arrival));
  return arrivals;
}

const Mounted = suite('mounted dashboard');

Mounted(
  "keeps the token from the browser, and the application's credentials from the node",
  withNode(async (cluster) => {
    const arrivals = arrivalsAt(cluster);
    await using app = await mountOn(cluster);
    const headers = { authorization: 'Basic YW5u', 'x-forwarded-for': '192.0.2.1' };
    const answers = [
      await ask(app, '/v1/append', { ...append('1'), headers }),
      await ask(app, '/v1/streams', { headers }),
      await ask(app, '/session', { headers }),
    ];
    await openLive(app, await ticketFrom(app));
    assert.equal(
      answers.map(({ status }) => status),
      [200, 200, 200],
    );
    assert.not.match(JSON.stringify(answers), token);
    assert.ok(arrivals.some(({ url }) => url === '/live'));
    for (const { headers } of arrivals) {
      assert.is(headers.authorization, `Bearer ${token}`);
      assert.not.match(JSON.stringify(headers), new RegExp(`${login}|YW5u|192\\.0`));
    }
  }),
);

Mounted(
  'offers the rights of a narrow token, asks `auth` again, and never turns a refused token into a 401',
  withNode(async (cluster) => {
    let current = 'wrong';
    await using app = await mountOn(cluster, { auth: async () => current });
    for (const path of ['/dashboard', '/session', '/v1/queues']) {
      const { status, text, headers } = await ask(app, path);
      assert.equal([status, JSON.parse(text).code, headers['www-authenticate']], [502, 'TOKEN_REFUSED', undefined]);
    }
    current = narrow.token;
    assert.equal(JSON.parse((await ask(app, '/session')).text).may, ['read:jobs/mail/', 'write:jobs/mail/']);
    assert.is((await ask(app, '/v1/streams?prefix=jobs/mail/')).status, 200);
    assert.match((await ask(app, '/messages')).text, 'RIGHT_MISSING');

    await using producer = await mountOn(cluster, { auth: blind.token });
    assert.match((await ask(producer, '/dashboard')).text, 'token may not read');
    await using broken = await mountOn(cluster, { auth: () => Promise.reject(new Error(token)) });
    assert.not.match((await ask(broken, '/session')).text, token);
  }),
);

Mounted(
  'refuses other origins, also behind a proxy that rewrites Host',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    const origin = 'https://shop.example';
    for (const [headers, status] of [
      [{ origin, 'sec-fetch-site': 'same-origin' }, 200],
      [{ origin: app.origin }, 200],
      [{ origin, 'x-forwarded-host': 'shop.example' }, 200],
      [{ origin: 'https://blog.shop.example', 'sec-fetch-site': 'same-site' }, 403],
      [{ 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' }, 403],
      [{ origin: 'http://127.0.0.1:1' }, 403],
      [{ origin: 'null' }, 403],
    ] as const) {
      const answers = [await ask(app, '/session', { headers }), await ask(app, '/', { body: '"hi"', headers })];
      assert.equal([answers[0]?.status, answers[1]?.status], [status, status], JSON.stringify(headers));
    }
    const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' };
    assert.is((await ask(app, '', { headers: link })).status, 302);
    assert.is((await ask(app, '/dashboard', { headers: { ...link, 'sec-fetch-dest': 'iframe' } })).status, 403);
  }),
);

Mounted(
  'passes on only what the pages need, and nothing that changes anything if it is read-only',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    await using viewer = await mountOn(cluster, { readOnly: true });
    const arrivals = arrivalsAt(cluster);
    for (const line of [
      ...['PATCH /cluster', 'POST /kill', 'POST /chaos/cut', 'GET /inspect', 'GET /append', 'GET /v1/socket'],
      ...['POST /session', 'POST /session/end', 'DELETE /v1/stream/notes', 'POST /v1/delete', 'GET /metrics'],
      ...['GET /v1/stream/../../metrics', 'GET /v1/stream/%2e%2E/streams', 'GET /v1/stream/..%2F..%2Fmetrics'],
      ...['GET /v1/stream/..\\streams', 'GET //v1/streams', 'GET /V1/streams', 'GET x/v1/streams', 'GET /live'],
    ]) {
      const [method = '', path = ''] = line.split(' ');
      assert.is((await ask(app, path, { method })).status, 404, line);
    }
    for (const path of ['/', '/v1/append', '/v1/queues/mail/delete', '/v1/groups/mail/pause'])
      assert.match((await ask(viewer, path, append('1'))).text, 'READ_ONLY', path);
    assert.equal(arrivals, []);

    await ask(viewer, '/v1/stream/notes?touch=true&touch=true');
    assert.is(arrivals[0]?.url, '/v1/stream/notes?touch=false');
    assert.equal(JSON.parse((await ask(viewer, '/session')).text).may, ['read']);
  }),
);

Mounted('passes on every call that the pages name', () => {
  const root = join(import.meta.dirname, '../..');
  const pages = globSync('ui/**/*.{ts,tsx}', { cwd: root }).filter((file) => !/chaos|account|signIn/.test(file));
  const routes = pages.flatMap((file) => [
    ...readFileSync(join(root, file), 'utf8').matchAll(/'(GET|POST) (\/\S*[^/])'/g),
  ]);
  assert.ok(routes.length > 20);
  for (const [route, method, path = ''] of routes)
    assert.not.throws(() => checkCall(method, path.replace(/[:*]/, ''), false), route);
});

Mounted(
  'never serves a stored message as active content',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    for (const [name, type] of Object.entries({ page: 'text/html', script: 'text/javascript' })) {
      const created = {
        method: 'PUT',
        headers: { authorization: `Bearer ${token}`, 'content-type': type },
        body: 'hi',
      };
      await (await fetch(`${cluster.urls[0]}/v1/stream/${name}`, created)).text();
      const { text, headers } = await ask(app, `/v1/stream/${name}`);
      assert.equal([text, headers['content-type']], ['hi', 'application/octet-stream']);
      assert.is(headers['x-content-type-options'], 'nosniff');
      assert.match(`${headers['content-security-policy']}`, /^sandbox;/);
    }
  }),
);

Mounted(
  'opens a socket only for a ticket of its page, from any process, and closes it when the tickets end',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    await using twin = await mountOn(cluster);
    await using stranger = await mountOn(cluster, { auth: narrow.token });
    const ticket = await ticketFrom(twin, app.origin);
    const extended = ticket.replace(/^\d+/, (expiry) => `${Number(expiry) + 1}`);
    for (const wrong of [undefined, 'ticket', extended, await ticketFrom(stranger, app.origin)])
      assert.match(await refusalOf(openLive(app, wrong)), '403');
    assert.match(await refusalOf(openLive(app, ticket, twin.origin)), '403');

    const [renewed, abandoned] = [await openLive(app, ticket), await openLive(app, ticket)];
    const { now } = Date;
    try {
      Date.now = () => now() + 60_000;
      renewed.send(await ticketFrom(twin, app.origin));
      renewed.send(JSON.stringify({ type: 'want', everyMs: 100, trace: false, actors: false, oneOf: 1 }));
      await once(renewed, 'message');
      Date.now = () => now() + 100_000;
      await once(abandoned, 'close');
      await once(renewed, 'message');
      assert.match(await refusalOf(openLive(app, ticket)), '403');
    } finally {
      Date.now = now;
    }
  }),
);

Mounted(
  'leaves other upgrades to other listeners, and refuses them if there is none',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    assert.match(await refusalOf(once(new WebSocket(`${app.origin}/chat`), 'open')), '404');
    const chat = new WebSocketServer({ noServer: true });
    app.server.on('upgrade', (...upgrade) => chat.handleUpgrade(...upgrade, (socket) => socket.close(4000)));
    assert.is((await once(new WebSocket(`${app.origin}/chat`), 'close'))[0], 4000);
  }),
);

Mounted(
  'takes a body that a framework has parsed, unless that has damaged it, and a URL without its prefix',
  withNode(async (cluster) => {
    const before: Mounting['before'] = (board) => async (request, response) => {
      const body = await json(request);
      const url = request.url?.slice(basePath.length);
      Object.assign(request, { originalUrl: request.url, url }, !request.headers.lose && { body });
      await board(request, response, () => {});
    };
    await using app = await mountOn(cluster, { before });
    assert.is((await ask(app, '/v1/append', append('{"to":"Muñoz"}'))).status, 200);
    assert.match((await ask(app, '/v1/append', append('12345678901234567891'))).text, 'rounded a large number');
    assert.match((await ask(app, '/v1/append', { ...append('1'), headers: { lose: '1' } })).text, 'consumed the body');
    const stored = await Array.fromAsync(app.log.stream('notes').read(), ({ value }) => value);
    assert.equal(stored, [{ to: 'Muñoz' }]);
  }),
);

Mounted(
  'redirects to the page, bounds a body, and ends its request when the browser leaves',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    for (const path of ['', '/', '/dashboard/']) {
      const { location = '' } = (await ask(app, `${path}?lang=es`)).headers;
      assert.is(
        new URL(location, `http://a/outer${basePath}${path}`).href,
        `http://a/outer${basePath}/dashboard?lang=es`,
      );
    }
    const long = { body: ' '.repeat(8 * 1024 * 1024 + 1), headers: { connection: 'keep-alive' } };
    assert.is((await ask(app, '/v1/append', long)).status, 413);

    const arrivals = arrivalsAt(cluster);
    const tail = request(`${app.origin}${basePath}/messages`, { headers: { accept: 'text/event-stream' } });
    tail.on('error', () => {}).end();
    await untilTrue('the tail to reach the node', () => arrivals.length > 0);
    tail.destroy();
    await untilTrue('the tail to end', () => arrivals[0]?.socket.destroyed === true);
  }),
);

Mounted(
  'ends its sockets when the server or the client closes',
  withNode(async (cluster) => {
    await using app = await mountOn(cluster);
    const socket = await openLive(app, await ticketFrom(app));
    await Promise.all([once(socket, 'close'), app.log.close()]);
    assert.is((await ask(app, '/session')).status, 503);

    await using other = await mountOn(cluster);
    await openLive(other, await ticketFrom(other));
    await once(other.server.close(), 'close');
  }),
);

Mounted('stays with one node, and moves on when that dies', () =>
  withTestCluster({}, async (cluster) => {
    await using app: App = await mountOn(cluster);
    const socket = await openLive(app, await ticketFrom(app));
    await Promise.all([once(socket, 'close'), cluster.node(1).kill()]);
    assert.is((await ask(app, '/v1/streams')).status, 200);
    assert.is((await ask(app, '/v1/append', append('1'))).status, 200);
    await openLive(app, await ticketFrom(app));
    await cluster.close();
    assert.match((await ask(app, '/v1/streams')).text, 'cannot reach its log');
  }),
);

Mounted('refuses wrong arguments', async () => {
  const log = connect('http://127.0.0.1:8001');
  const wrong = [
    { readonly: true },
    { readOnly: 'false' },
    { basePath: 'jobs' },
    { basePath: '/a/../b' },
    { basePath: '/:id' },
  ];
  const isTypeError = (error: unknown) => error instanceof TypeError;
  for (const options of wrong) assert.throws(() => dashboard(log, options as object), isTypeError);
  assert.throws(() => dashboard(Promise.resolve(log) as never), /needs a client/);
  await log.close();
});

Mounted.run();
