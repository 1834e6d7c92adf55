/** What keeps the tokens of one cluster from affecting each other. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Grant } from '../../../api/rights.ts';
import { RawClient } from '../../support/httpWorld.ts';
import { atNodes, bearer, callAt, errorOf, ownerToken, tokensFor } from '../../support/nodeCalls.ts';
import { handshake } from '../../support/streamClient.ts';

const Tenants = suite('tokens side by side');

type Caller = (asked: string, body?: string, headers?: Record<string, string>) => ReturnType<typeof callAt>;
type Run = (callers: Record<'owner' | 'one' | 'other', Caller>, port: number, otherToken: string) => Promise<void>;

/** Adds a test with a node of its own, and two tokens that have these rights. */
function test(name: string, one: readonly Grant[], other: readonly Grant[], run: Run): void {
  Tenants(name, () => {
    const [options, first = '', second = ''] = tokensFor(one, other);
    return atNodes(([node]) => {
      const as =
        (token: string): Caller =>
        (asked, body = '', headers = {}) => {
          const [method = '', path = ''] = asked.split(' ');
          return callAt(node, path, { method, body, headers: { ...headers, ...bearer(token) } });
        };
      return run({ owner: as(ownerToken), one: as(first), other: as(second) }, node.port, second);
    }, options)();
  });
}
const forkOf = (source: string) => ({ 'Stream-Forked-From': `/v1/stream/${source}` });

test(
  'an exact right opens one stream and one group, and a prefix keeps its meaning',
  ['read=orders', 'write=dead/billing'],
  ['read:orders', 'write:dead/billing'],
  async ({ owner, one, other }) => {
    for (const name of ['orders', 'orders-eu', 'dead/billing-eu']) await owner(`PUT /v1/stream/${name}`);
    const group = '{"streams":"orders"}';
    assert.is((await one('GET /v1/stream/orders')).status, 200);
    assert.is((await one('PUT /v1/groups/billing', group)).status, 201);
    for (const [asked, body] of [
      ['GET /v1/stream/orders-eu'],
      ['GET /v1/stream/orders/*'],
      ['GET /v1/streams?prefix=orders'],
      ['DELETE /v1/stream/dead/billing-eu'],
      ['PUT /v1/groups/billing-audit', group],
      ['DELETE /v1/groups/billing-audit'],
    ] as const) {
      assert.is(errorOf(await one(asked, body)), '403 RIGHT_MISSING', asked);
      assert.ok((await other(asked, body)).status < 300, asked);
    }
    assert.match(JSON.stringify(await one('GET /v1/streams?prefix=orders')), 'such as orders-old');
    assert.match(JSON.stringify(await one('GET /v1/streams')), 'this needs read;');
  },
);

test(
  'no-fork keeps a reader from blocking a name, and the owner learns how to free a blocked one',
  ['read:b/', 'write:mine/', 'no-fork'],
  ['read:b/', 'write:mine/'],
  async ({ owner, one, other }) => {
    await owner('PUT /v1/stream/b/doc');
    assert.is(errorOf(await one('PUT /v1/stream/mine/copy', '', forkOf('b/doc'))), '403 RIGHT_MISSING');
    assert.is((await other('PUT /v1/stream/mine/copy', '', forkOf('b/doc'))).status, 201);
    await owner('DELETE /v1/stream/b/doc');
    for (const method of ['PUT', 'POST'])
      assert.match(String((await owner(`${method} /v1/stream/b/doc`, '1')).json.hint), 'forked_from');
    assert.match(String((await owner('GET /v1/streams')).body), '"forked_from":"b/doc"');
  },
);

test(
  'a reserved key is refused to other tokens, and is the same key for all that may use it',
  ['write', 'key:acme/'],
  ['write'],
  async ({ owner, one, other }, port, otherToken) => {
    const key = { 'Idempotency-Key': 'acme/order-17' };
    assert.is(errorOf(await other('POST /', '"theirs"', key)), '403 RIGHT_MISSING');
    const socket = new RawClient(port).say(
      handshake('/append?session=acme/a', `Authorization: Bearer ${otherToken}\r\n`),
    );
    assert.match(await socket.hears(/\r\n\r\n/), /^HTTP\/1.1 403 /);
    socket.hangUp();
    for (const caller of [one, owner]) assert.is((await caller('POST /', '"ours"', key)).json.id, 1);
    for (const caller of [one, other])
      assert.is((await caller('POST /', '"shared"', { 'Idempotency-Key': 'order-17' })).json.id, 2);
  },
);

test('names that a token may not read stay hidden', ['read:mine/'], ['write:dead/'], async ({ owner, one, other }) => {
  await owner('PUT /v1/stream/secret');
  await owner('PUT /v1/stream/mine/copy', '', forkOf('secret'));
  await owner('PUT /v1/groups/g', '{"streams":"secret"}');
  const answers = [
    await one('GET /v1/streams?prefix=mine/'),
    await one('GET /v1/groups/g'),
    await other('POST /v1/groups/g/claim'),
  ];
  assert.equal(
    answers.map(({ status, body }) => `${status} ${body.includes('secret')}`),
    ['200 false', '403 false', '403 false'],
  );
});

Tenants.run();
