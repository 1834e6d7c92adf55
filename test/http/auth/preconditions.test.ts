/** A write whose precondition the node does not evaluate is refused, because the caller relies on that condition. */
import * as assert from 'uvu/assert';
import { call } from '../../support/httpCall.ts';
import { httpSuite, RawClient } from '../../support/httpWorld.ts';
import { handshake } from '../../support/streamClient.ts';

const Preconditions = httpSuite('preconditions');

const date = 'Sat, 29 Oct 1994 19:43:31 GMT';
const post = (path: string, header: string, body: string): string =>
  `POST ${path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\n${header}` +
  `Content-Length: ${body.length}\r\n\r\n${body}`;

for (const [name, value] of [
  ['If-Match', '"7"'],
  ['If-Match', '*'],
  ['If-None-Match', '*'],
  ['If-Unmodified-Since', date],
]) {
  Preconditions(`${name}: ${value} is refused on every write path, and nothing is written`, async ({ port, node }) => {
    const header = `${name}: ${value}\r\n`;
    for (const request of [
      post('/', header, '{"message":"a"}'),
      post('/?message=a', header, ''),
      post('/messages', header, '["a"]'),
      handshake('/append', header),
    ]) {
      const client = new RawClient(port).say(request);
      assert.match(await client.hears(/\r\n\r\n/), /^HTTP\/1.1 400 /, request);
      const refusal = JSON.parse((await client.hears(/}\n$/)).split('\r\n\r\n')[1] ?? '');
      assert.is(refusal.code, 'HEADER_INVALID');
      assert.match(refusal.detail, `${name} is not supported`);
      client.hangUp();
    }
    assert.is(node.appends.length, 0);
  });
}

Preconditions('PATCH /cluster evaluates If-Match and refuses the others', async ({ port }) => {
  const detailFor = async (headers: Record<string, string>): Promise<string> =>
    String((await call(port, '/cluster', { method: 'PATCH', body: '{"format":3}', headers })).json.detail);
  assert.match(await detailFor({ 'If-Match': '7' }), 'such as "7"');
  assert.match(await detailFor({ 'If-None-Match': '*' }), 'If-None-Match is not supported');
  assert.match(await detailFor({ 'If-Unmodified-Since': date }), 'If-Unmodified-Since is not supported');
});

Preconditions('that apply only to reads do not stop a write, and reads accept all of them', async ({ port }) => {
  const headers = { 'If-Modified-Since': date, 'If-Range': '"7"' };
  assert.is((await call(port, '/', { body: '{"message":"a"}', headers })).status, 200);
  assert.is((await call(port, '/messages/1', { headers: { 'If-None-Match': '"7"' } })).status, 200);
});

Preconditions.run();
