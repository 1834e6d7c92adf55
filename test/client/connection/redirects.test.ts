/** Addresses that redirect or have the wrong scheme: no write is lost, and no token goes astray. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../../client/node.ts';
import { inWorld } from '../../support/httpWorld.ts';
import { redirecting, withServer } from '../../support/loopbackServer.ts';
import { fakeNodes, type Reply, says, takes } from '../falseNodes.ts';
import { failureOf } from '../outcomes.ts';

const Redirects = suite('client: redirects');

const writes: readonly ((log: Log<string>) => Promise<unknown>)[] = [
  (log) => log.append('a'),
  (log) => log.appendBatch(['b', 'c']),
  (log) => log.appendFrom(['d', 'e', 'f'], { session: 's' }),
];

for (const status of [301, 302, 303]) {
  Redirects(
    `with ${status} fail every kind of write and name the target, while reads follow`,
    inWorld(async ({ url, node }) => {
      node.fill(['first']);
      await withServer(redirecting(status, url), async (front) => {
        const log = connect(front);
        for (const write of writes) {
          const { code, outcome, message } = await failureOf(write(log));
          assert.equal([code, outcome], ['REDIRECTED', 'not_done']);
          assert.match(message, `${url}/messages`);
        }
        assert.is(node.status().lastId, 1);
        assert.is((await log.get(1))?.text, 'first');
        for await (const { text } of log.follow({ limit: 1 })) assert.is(text, 'first');
      });
    }),
  );
}

for (const status of [307, 308]) {
  Redirects(
    `with ${status} are followed by writes`,
    inWorld(async ({ url, node }) => {
      await withServer(redirecting(status, url), async (front) => {
        for (const write of writes) await write(connect(front));
        assert.is(node.status().lastId, 6);
      });
    }),
  );
}

Redirects(
  'that a custom fetch follows by itself do not confirm a write',
  inWorld(async ({ url, node }) => {
    node.fill(['first']);
    await withServer(redirecting(301, url), async (front) => {
      const log = connect(front, { timeoutMs: 300, fetch: (to, init) => fetch(to, { ...init, redirect: 'follow' }) });
      assert.is((await failureOf(log.append('lost'))).outcome, 'unknown');
    });
  }),
);

const to =
  (location: string): Reply =>
  () =>
    new Response(null, { status: 308, headers: { Location: location } });

Redirects('keep the token within its origin, and say so when it is then missing', async () => {
  const refused = (): Response => says(401, { code: 'TOKEN_REQUIRED', error: 'Token required' });
  const { fetch, asked } = fakeNodes(to('/log/messages'), to('https://a.test/'), to('https://a.test/log'), refused);
  const error = await failureOf(connect('http://a.test', { fetch, auth: 'secret' }).append('x'));
  assert.equal(
    asked.map(({ headers }) => headers.get('authorization')),
    ['Bearer secret', 'Bearer secret', null, null],
  );
  assert.equal([error.code, error.outcome], ['REDIRECTED', 'not_done']);
  assert.match(error.message, 'https://a.test/log, but the token is not sent to another origin');
});

Redirects('are not followed from https to http, in circles, or where a browser hides them', async () => {
  const opaque: Reply = () => Object.defineProperty(Response.error(), 'type', { value: 'opaqueredirect' });
  for (const [reply, requests] of [
    [to('http://a.test/messages'), 1],
    [to('/messages'), 6],
    [opaque, 1],
  ] as const) {
    for (const call of [(log: Log<string>) => log.append('x'), (log: Log<string>) => log.get(1)]) {
      const { fetch, asked } = fakeNodes(reply);
      const { code } = await failureOf(call(connect('https://a.test', { fetch })));
      assert.equal([code, asked.length], ['REDIRECTED', requests]);
    }
  }
});

Redirects('and other refusals of one address let the others be tried, and fail the call once all refuse', async () => {
  for (const [code, refusal] of [
    ['HTTPS_REQUIRED', () => says(400, { code: 'HTTPS_REQUIRED', error: 'HTTPS required', outcome: 'not_done' })],
    ['UNREACHABLE', () => new Response('The plain HTTP request was sent to HTTPS port', { status: 400 })],
    ['REDIRECTED', () => new Response(null, { status: 301, headers: { Location: 'https://a.test/' } })],
  ] as const) {
    const urls = ['http://a.test', 'https://b.test'];
    assert.is((await connect(urls, { fetch: fakeNodes(refusal, takes()).fetch }).append('x')).id, 1);
    const { fetch, asked } = fakeNodes(refusal);
    const error = await failureOf(connect(urls, { fetch }).append('x'));
    assert.equal([error.code, error.outcome, asked.length], [code, 'not_done', 2]);
  }
});

Redirects.run();
