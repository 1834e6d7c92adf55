/** Clients that use a connection in unusual ways still learn what became of their requests. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect as connectTls } from 'node:tls';
import * as assert from 'uvu/assert';
import { aCertificate } from '../../support/certificate.ts';
import { call } from '../../support/httpCall.ts';
import { type HttpWorld, httpSuite, RawClient, until } from '../../support/httpWorld.ts';

const host = 'Host: localhost\r\n';
const post = (path: string, body: string, more = ''): string =>
  `POST ${path} HTTP/1.1\r\n${host}${more}Content-Type: application/json\r\nContent-Length: ${body.length}\r\n\r\n${body}`;
const message = '{"message":"a"}';
const statusesIn = (answers: string): readonly string[] => answers.match(/(?<=HTTP\/1\.1 )\d+/g) ?? [];

const HalfClosed = httpSuite('a client that closes its sending side');
const certificate = aCertificate();

/** Sends the requests and a FIN. The node commits the writes only after it has seen the FIN. */
async function answersTo({ http, node }: HttpWorld, open: () => Socket, event: string, requests: string) {
  const append = node.append.bind(node);
  const sawFin = new Promise((resolve) => http.server.once(event, (socket: Socket) => socket.once('end', resolve)));
  node.append = (write) => sawFin.then(() => append(write));
  const answers = await text(open().end(requests));
  node.append = append;
  return statusesIn(answers);
}

for (const isTls of [false, true]) {
  HalfClosed(
    `gets the answers to its writes over ${isTls ? 'HTTPS' : 'HTTP'}, and then the connection ends`,
    { certificate: isTls ? certificate : undefined },
    async (world) => {
      const address = { host: '127.0.0.1', port: world.port, allowHalfOpen: true };
      const open = (): Socket => (isTls ? connectTls({ ...address, ca: certificate.cert }) : connect(address));
      const ask = (requests: string) => answersTo(world, open, isTls ? 'secureConnection' : 'connection', requests);
      assert.equal(await ask(post('/', message)), ['200']);
      assert.equal(await ask(post('/?timeout=1000', message)), ['200']);
      assert.equal(await ask(post('/messages', '["a"]')), ['200']);
      assert.equal(await ask(post('/', message) + post('/', message)), ['200', '200']);
      assert.is(world.node.appends.length, 5);
      assert.equal(await ask(post('/', message).slice(0, -1)), ['400']);
      assert.is(world.node.appends.length, 5, 'a body that was cut off is not written');
    },
  );
}

HalfClosed('ends its live tail', async ({ port }) => {
  const client = new RawClient(port).say(`GET /messages HTTP/1.1\r\n${host}Accept: text/event-stream\r\n\r\n`);
  await client.hears(/^HTTP\/1.1 200/);
  client.socket.end();
  await client.ends();
});
HalfClosed('ends the wait of its claim', async ({ port }) => {
  const client = new RawClient(port).say(post('/v1/queues/idle/claim?timeout=60000', '{}'));
  const openTails = async (): Promise<string | undefined> => {
    const { body } = await call(port, '/metrics', { headers: { Accept: 'text/plain' } });
    return /^dlog_http_open_tails\S* (\d+)/m.exec(body.toString())?.[1];
  };
  while ((await openTails()) !== '1');
  client.socket.end();
  assert.equal(statusesIn(await client.ends()), ['204']);
  assert.is(await openTails(), '0');
});
HalfClosed.run();

const Offer = httpSuite('a client that offers an upgrade to h2c');
const h2c = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAARAAAAAAAIAAAAA\r\n';
const offers = [`GET /leader HTTP/1.1\r\n${host}${h2c}\r\n`, post('/', '{"message":"offer"}', h2c)];

Offer(
  'is told by Connection: close that the requests it pipelined after the offer were not processed',
  async ({ port, node }) => {
    for (const offer of offers) {
      const client = new RawClient(port).say(offer + post('/', message));
      assert.match(await client.hears(/\r\n\r\n/), /^HTTP\/1.1 200 .*Connection: close\r\n/s);
      assert.equal(statusesIn(await client.ends()), ['200']);
    }
    assert.equal(
      node.appends.map(({ contents }) => `${contents}`),
      ['offer'],
    );
  },
);

Offer('never takes the answer to a later request for the answer to a pipelined one', async ({ port, node, http }) => {
  const append = node.append.bind(node);
  const client = new RawClient(port).say(offers[1] + post('/', '{"message":"pipelined"}'));
  node.append = async (write) => {
    node.append = append;
    client.say(post('/', '{"message":"later"}'));
    await once(http.server, 'request');
    return append(write);
  };
  assert.equal(statusesIn(await client.ends()), ['200']);
  assert.equal(
    node.appends.map(({ contents }) => `${contents}`),
    ['offer'],
  );
});

Offer('is told the same when the pipelined request is exactly as long as the offer', async ({ port, node, http }) => {
  const append = node.append.bind(node);
  const client = new RawClient(port).say(post('/', message) + offers[1]);
  node.append = async (write) => {
    if (`${write.contents}` === 'offer') {
      await until(() => client.received !== '', 'the first answer');
      client.say(offers[1] ?? '');
      await once(http.server, 'request');
    }
    return append(write);
  };
  assert.equal(statusesIn(await client.ends()), ['200', '200']);
  assert.is(node.appends.length, 2);
});

Offer('keeps its connection while it waits for each answer', async ({ port }) => {
  const client = new RawClient(port);
  for (const [index, request] of [post('/messages', '["a"]'), ...offers, ...offers].entries()) {
    client.say(request);
    await until(() => statusesIn(client.received).length > index, 'the answer');
  }
  assert.not.match(client.received, 'Connection: close');
});
Offer.run();
