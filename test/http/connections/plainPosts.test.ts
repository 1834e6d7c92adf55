/** The fast path that parses a POST directly off the socket responds as Node's server does, and leaves anything unusual to it. */
import * as fc from 'fast-check';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { anyDamage, damaged, holds } from '../../fuzz/property.ts';
import { anHttpWorld, type HttpWorld, inWorld, RawClient, until } from '../../support/httpWorld.ts';
import { isFull } from '../../support/seeds.ts';
import { frameOf, handshake } from '../../support/streamClient.ts';

const Plain = suite('plain posts');
const host = 'Host: localhost\r\n';
const json = 'Content-Type: application/json\r\n';

const post = (body: string, headers = json): string =>
  `POST / HTTP/1.1\r\n${host}${headers}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;
const health = `GET /health HTTP/1.1\r\n${host}\r\n`;

/** Counts the requests that reach Node's HTTP server. */
function countAtNode({ http }: HttpWorld): () => number {
  let count = 0;
  http.server.on('request', () => count++);
  return () => count;
}
/** Splits the text into responses, and removes the parts that vary between them. */
const answersIn = (received: string): readonly string[] =>
  received
    .split(/(?=HTTP\/1\.1 )/)
    .filter((answer) => answer !== '')
    .map((answer) =>
      answer.replace(/^(Date|Log-Id): .*$/gm, '$1').replace(/("(id|lamport_timestamp|seen)":|Time: )\d+/g, '$1'),
    );

const hearsAnswers = (client: RawClient, count: number): Promise<void> =>
  until(() => answersIn(client.received).filter((answer) => answer.includes('\r\n\r\n{')).length >= count, 'answers');

/** Sends the requests one at a time, each after the response to the previous one. */
async function heard({ port }: HttpWorld, said: readonly string[]): Promise<readonly string[]> {
  const client = new RawClient(port);
  for (const [i, text] of said.entries()) await hearsAnswers(client.say(text), i + 1);
  client.hangUp();
  return answersIn(client.received);
}

Plain(
  "bypass Node's server, with any headers that common clients add",
  inWorld(async (world) => {
    const atNode = countAtNode(world);
    const headers = ['User-Agent: test\r\n', 'accept: */*\r\nconnection: keep-alive\r\n', 'Idempotency-Key: k\r\n'];
    const all = headers.map((more) => post('{"message":"tea"}', json + more));
    const answers = await heard(world, [...all, ...all]);
    assert.ok(
      answers.every((answer) => /^HTTP\/1\.1 200 OK\r\n.*\r\n\r\n\{"id":/s.test(answer)),
      answers.join(''),
    );
    await (await fetch(world.url, { method: 'POST', body: 'cake' })).text();
    assert.is(atNode(), 0);
    assert.equal(
      world.node.appends.map(({ contents }) => `${contents}`),
      [...Array(6).fill('tea'), 'cake'],
    );
  }),
);

Plain(
  'are refused with the same body and headers as on the normal path',
  inWorld(
    async (world) => {
      const faults = [
        post('{"message":'),
        post('{}'),
        post('{"message":1}'),
        post('x', 'Content-Type: image/png\r\n'),
        post('{"message":"é"}', `${json}Lamport-Time: x\r\n`),
        post('{"message":"a"}', `${json}Log-Id: other\r\n`),
        post('a', 'Authorization: Bearer wrong\r\n'),
        post('a', `Idempotency-Key: ${'k'.repeat(200)}\r\n`),
        post('a').replace('localhost', 'elsewhere.example'),
      ];
      for (const fault of faults) {
        const [atNode, expected] = [countAtNode(world), await heard(world, [health, fault])];
        const before = atNode();
        assert.equal(await heard(world, [fault]), expected.slice(1), fault);
        assert.is(atNode(), before, fault);
      }
      assert.is(world.node.appends.length, 0);
    },
    { apiToken: 'right' },
  ),
);

Plain(
  "are refused with 431 when their headers exceed the limit, as by Node's server",
  inWorld(async (world) => {
    const [answer = ''] = await heard(world, [post('{"message":"a"}', `${json}User-Agent: ${'x'.repeat(17_000)}\r\n`)]);
    assert.match(answer, /^HTTP\/1\.1 431 .*HEADERS_TOO_LARGE/s);
    assert.is(world.node.appends.length, 0);
  }),
);

Plain("give the same result as Node's server, however they are corrupted", async () => {
  const [here, there] = [await anHttpWorld(), await anHttpWorld()];
  const quiet = `GET /end HTTP/1.1\r\n${host}Connection: close\r\n\r\n`;
  const outcome = async (world: HttpWorld, first: string, said: Buffer): Promise<readonly string[]> => {
    const client = new RawClient(world.port);
    if (first !== '') await hearsAnswers(client.say(first), 1);
    const { length } = client.received;
    // Append a request that closes the connection, unless the corruption swallows it.
    client.say(Buffer.concat([said, Buffer.from(quiet)]));
    client.socket.end();
    return [
      ...answersIn((await client.ends()).slice(length)),
      ...world.node.appends.splice(0).map(({ contents }) => `${contents}`),
    ];
  };
  const anyPost = fc.constantFrom(
    post('{"message":"a"}'),
    post('hello', 'Content-Type: text/plain\r\nIdempotency-Key: a\r\n'),
    post('{"message":"a"}', `${json}Content-Length: 3\r\n`),
    post('{"message":"a"}', `${json}Transfer-Encoding: chunked\r\n`),
    post('{"message":"a"}', `${json}Connection: close\r\n`),
    post('{"message":"a"}', `${json}Accept: a\r\nAccept: b\r\n`),
    post('{"message":"a"}', 'Content-Type:application/json\r\nExpect: 100-continue\r\n'),
    post('{"message":"a"}') + post('{"message":"b"}'),
  );
  const anySaying = fc
    .tuple(anyPost, fc.array(anyDamage, { maxLength: 2 }))
    .map(([text, what]) => damaged(Buffer.from(text), what));
  try {
    await holds(
      fc.property(anySaying, async (said) => {
        assert.equal(await outcome(here, '', said), await outcome(there, health, said), JSON.stringify(`${said}`));
      }),
      isFull ? 1 : 0.2,
    );
  } finally {
    await Promise.all([here.stop(), there.stop()]);
  }
});

Plain(
  'are answered in order when they are pipelined or split',
  inWorld(async (world) => {
    world.node.holding = true;
    const client = new RawClient(world.port).say(post('one', ''));
    await until(() => world.node.appends.length === 1, 'the first');
    client.say(post('two', '') + health + post('three', '').slice(0, 30));
    client.say(post('three', '').slice(30));
    await new Promise((resolve) => setTimeout(resolve, 20));
    assert.is(client.received, '');
    world.node.release();
    await hearsAnswers(client, 4);
    assert.equal(
      answersIn(client.received).map((answer) => answer.includes('{"id":')),
      [true, true, false, true],
    );
    assert.equal(
      world.node.appends.map(({ contents }) => `${contents}`),
      ['one', 'two', 'three'],
    );
    client.hangUp();
  }),
);

Plain(
  'leave connections that close once no response is pending',
  inWorld(
    async (world) => {
      const idle = new RawClient(world.port).say(post('idle', ''));
      assert.match(await idle.ends(), /^HTTP\/1\.1 200 /);
      world.node.holding = true;
      const half = new RawClient(world.port).say(post('half', ''));
      half.socket.end();
      await until(() => world.node.appends.length === 2, 'the write');
      world.node.release();
      assert.match(await half.ends(), /^HTTP\/1\.1 200 /);
      assert.match(await new RawClient(world.port).ends(), /^HTTP\/1\.1 408 /);
    },
    { limits: { keepAliveMs: 100, headersTimeoutMs: 200 } },
  ),
);

Plain(
  'may be followed by a long body and by a stream on the same connection',
  inWorld(async (world) => {
    const long = 'x'.repeat(500_000);
    const client = new RawClient(world.port);
    await hearsAnswers(client.say(post('one', '')), 1);
    await hearsAnswers(client.say(post(long, '')), 2);
    client.say(handshake());
    await until(() => client.received.includes('HTTP/1.1 101'), 'the stream');
    client.socket.write(frameOf('three'));
    await until(() => client.received.includes('{"n":1,'), 'its answer');
    assert.ok(world.node.appends.map(({ contents }) => contents).join() === `one,${long},three`);
    client.hangUp();
  }),
);

Plain.run();
