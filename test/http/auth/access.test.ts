/** Requiring the API token for all calls, and the session cookie that a browser gets in exchange for it. */
import type { IncomingMessage } from 'node:http';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { HttpExchange } from '../../../http/answer/httpExchange.ts';
import { Access } from '../../../http/auth/access.ts';
import { createGuard } from '../../../http/auth/guards.ts';
import { type HttpWorld, inWorld } from '../../support/httpWorld.ts';
import { call, type HttpCall } from '../../support/realCluster.ts';

const token = 's3cret-of-the-test';
const bearer = { Authorization: `Bearer ${token}` };
const closed = { apiToken: token };
const statusOf = async ({ port }: HttpWorld, path: string, more: HttpCall = {}): Promise<number> =>
  (await call(port, path, more)).status;

/** `name=value` as a browser would send it back. */
async function signIn({ port }: HttpWorld): Promise<string> {
  const { headers } = await call(port, '/session', { method: 'POST', headers: bearer });
  return String(headers['set-cookie']).split(';')[0] ?? '';
}

const All = suite('a token for all calls');

All(
  "is required everywhere except for health checks, the session and the dashboard's files",
  inWorld(async (world) => {
    const reads = [
      '/messages',
      '/messages/1',
      '/metrics',
      '/leader',
      '/state',
      '/lamport_time',
      '/openapi.json',
      '/docs',
    ];
    for (const path of [...reads, '/nothing', '/%68ealth', '/health/', '/session/', '/dashboardx', '//health']) {
      assert.is(await statusOf(world, path), 401, path);
      assert.is(await statusOf(world, path, { headers: { Authorization: 'Bearer wrong' } }), 401, path);
    }
    for (const path of reads) assert.is.not(await statusOf(world, path, { headers: bearer }), 401, path);
    for (const path of ['/health', '/health/live', '/health/ready', '/session', '/dashboard', '/dashboard/x.js'])
      assert.is.not(await statusOf(world, path), 401, path);
    assert.is(await statusOf(world, '/?message=a', { method: 'POST' }), 401);
    assert.is(await statusOf(world, '/?message=a', { method: 'POST', headers: bearer }), 200);
  }, closed),
);
All(
  'is required for a path that climbs out of a public one',
  inWorld(async (world) => {
    for (const path of ['/health/../messages', '/dashboard/../messages', '/dashboard/%2e%2e/messages'])
      assert.is.not(await statusOf(world, path), 200, path);
  }, closed),
);
All("is required for the dashboard's WebSockets too", () => {
  const guard = createGuard({ access: new Access(closed), allowedOrigins: [], maxUrlBytes: 100, maxHeaderCount: 10 });
  const open = (headers: object): unknown =>
    guard(
      new HttpExchange(
        {} as never,
        { url: '/live', method: 'GET', rawHeaders: [], headers, socket: {} } as never,
        {} as never,
      ),
    );
  assert.is((open({}) as { code: string }).code, 'TOKEN_REQUIRED');
  assert.is(open({ authorization: `Bearer ${token}` }), undefined);
});
All(
  'is not required for reads if it is configured for writes only',
  inWorld(
    async (world) => {
      assert.is(await statusOf(world, '/messages'), 200);
      assert.is(await statusOf(world, '/?message=a', { method: 'POST' }), 401);
    },
    { apiToken: token, tokenFor: 'writes' },
  ),
);
All.run();

const Cookie = suite('the session cookie');

Cookie(
  'substitutes for the token without containing it',
  inWorld(async (world) => {
    const cookie = await signIn(world);
    assert.match(cookie, /^dlog_session=\d+\.[\w-]{43}$/);
    assert.not.ok(cookie.includes(token));
    assert.is(await statusOf(world, '/messages', { headers: { Cookie: `other=1; ${cookie}` } }), 200);
    assert.is(await statusOf(world, '/?message=a', { method: 'POST', headers: { Cookie: cookie } }), 200);
  }, closed),
);
Cookie(
  'is HttpOnly and SameSite, and Secure behind a TLS proxy',
  inWorld(async ({ port }) => {
    const said = async (more: Record<string, string>): Promise<string> =>
      String((await call(port, '/session', { method: 'POST', headers: { ...bearer, ...more } })).headers['set-cookie']);
    assert.match(await said({}), /; Path=\/; Max-Age=604800; HttpOnly; SameSite=Strict$/);
    assert.match(await said({ 'X-Forwarded-Proto': 'https' }), /; Secure$/);
  }, closed),
);
Cookie(
  'is issued only in exchange for the token, not for another cookie',
  inWorld(async (world) => {
    assert.is(await statusOf(world, '/session', { method: 'POST' }), 401);
    const cookie = await signIn(world);
    assert.is(await statusOf(world, '/session', { method: 'POST', headers: { Cookie: cookie } }), 401);
    const foreign = { ...bearer, Origin: 'https://evil.example' };
    assert.is(await statusOf(world, '/session', { method: 'POST', headers: foreign }), 403);
  }, closed),
);
Cookie('is valid until it expires or the token changes', () => {
  let now = 1_000_000;
  const at = (access: Access, cookie: string): boolean =>
    access.callerOf({ headers: { cookie } } as IncomingMessage) !== undefined;
  const access = new Access({ apiToken: token }, () => now);
  const asked = { headers: bearer, socket: {} } as unknown as IncomingMessage;
  const cookie =
    access
      .cookie(asked, access.callerOf({ headers: { authorization: bearer.Authorization } } as never))
      .split(';')[0] ?? '';
  assert.ok(at(access, cookie));
  assert.not.ok(at(new Access({ apiToken: 'another' }, () => now), cookie));
  assert.not.ok(at(new Access({ tokens: [] }, () => now), cookie));
  const [expiry = '', signature] = cookie.replace('dlog_session=', '').split('.');
  assert.not.ok(at(access, `dlog_session=${Number(expiry) + 1}.${signature}`));
  for (const nonsense of ['dlog_session', 'dlog_session=', 'dlog_session=1.x', `x=${expiry}.${signature}`])
    assert.not.ok(at(access, nonsense), nonsense);
  now += 7 * 24 * 3600 * 1000 - 1;
  assert.ok(at(access, cookie));
  now += 1;
  assert.not.ok(at(access, cookie));
});
Cookie(
  'is reported by GET /session, and ended by POST /session/end, with its copies and their tails, but no other',
  inWorld(async (world) => {
    const { port } = world;
    assert.equal(JSON.parse(String((await call(port, '/session')).body)), { token_for: 'all', signed_in: false });
    const Cookie = await signIn(world);
    const known = await call(port, '/session', { headers: { Cookie } });
    const caller = { name: 'API_TOKEN', may: ['metrics', 'read', 'write', 'admin'] };
    assert.equal(known.json, { token_for: 'all', signed_in: true, ...caller });
    const other = await signIn(world);
    const tail = await fetch(`http://127.0.0.1:${port}/messages`, { headers: { Cookie, Accept: 'text/event-stream' } });
    assert.is(tail.status, 200);
    const end = await call(port, '/session/end', { method: 'POST', headers: { Cookie } });
    assert.match(String(end.headers['set-cookie']), /^dlog_session=; Path=\/; Max-Age=0/);
    assert.is(await statusOf(world, '/messages', { headers: { Cookie } }), 401);
    assert.is(await statusOf(world, '/messages', { headers: { Cookie: other } }), 200);
    assert.instance(await tail.text().catch((error) => error), Error);
  }, closed),
);
Cookie(
  'is not needed if no token is configured',
  inWorld(async ({ port }) => {
    assert.equal(JSON.parse(String((await call(port, '/session')).body)), { token_for: 'nothing', signed_in: true });
    const { status, headers } = await call(port, '/session', { method: 'POST' });
    assert.equal([status, headers['set-cookie']], [200, undefined]);
  }),
);
Cookie(
  'and the token never appear in the log',
  inWorld(async (world) => {
    const cookie = await signIn(world);
    for (let i = 0; i < 3; i++) await statusOf(world, '/nothing', { headers: { ...bearer, Cookie: cookie } });
    await statusOf(world, '/messages', { headers: { Authorization: `Bearer ${token}x` } });
    const said = JSON.stringify(world.lines);
    assert.ok(world.lines.length > 0);
    assert.not.ok(said.includes(token));
    assert.not.ok(said.includes(cookie.slice(13)));
  }, closed),
);
Cookie.run();
