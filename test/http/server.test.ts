/** Misbehaving clients and graceful shutdown: what a socket can do to the server, and what that costs. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { gzipSync } from 'node:zlib';
import * as assert from 'uvu/assert';
import { httpSuite, metricsAt, RawClient, until } from '../support/httpWorld.ts';
import { slow } from '../support/seeds.ts';

const Server = httpSuite('http server');
const host = 'Host: localhost\r\n';
const mebibyte = 1024 * 1024;

/** Checks that the server still responds. */
const isWell = async (url: string): Promise<boolean> => (await fetch(`${url}/health`)).status === 200;

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;
function heapBytes(): number {
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

// The timeout is long enough for the health check's own headers.
slow(Server)('times out incomplete headers', { limits: { headersTimeoutMs: 500 } }, async ({ port, url }) => {
  const client = new RawClient(port).say('POST / HTTP/1.1\r\nHost: local');
  assert.match(await client.ends(), /^HTTP\/1.1 408 [\s\S]*"code":"REQUEST_TIMEOUT"/);
  assert.ok(await isWell(url));
});
Server('answers a write before it refuses the malformed input that follows it', async ({ port, node }) => {
  node.holding = true;
  const client = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Content-Length: 3\r\n\r\ntea no request\r\n\r\n`);
  await until(() => node.appends.length === 1, 'the write');
  node.release();
  assert.match(await client.ends(), /^HTTP\/1.1 200 [\s\S]*HTTP\/1.1 400 [\s\S]*"code":"MALFORMED_REQUEST"/);
});
Server(
  'times out a stalled body, but not a slow one that makes progress',
  { limits: { stallMs: 250 } },
  async ({ port, node }) => {
    const steady = await new RawClient(port).opened();
    steady.say(`POST / HTTP/1.1\r\n${host}Content-Length: 30\r\n\r\n`);
    const drip = setInterval(() => steady.say('x'), 20).unref();
    const stalled = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Content-Length: 30\r\n\r\nabc`);
    assert.match(await stalled.ends(), /^HTTP\/1.1 408 [\s\S]*Connection: close[\s\S]*"code":"REQUEST_TIMEOUT"/);
    await steady.hears(/^HTTP\/1.1 200 /);
    clearInterval(drip);
    steady.hangUp();
    assert.is(node.appends.length, 1);
  },
);
Server('refuses a body by its Content-Length before it arrives', async ({ port }) => {
  for (const [path, length] of [
    ['/', 3 * mebibyte + 1025],
    ['/messages', 4 * mebibyte + 1],
  ]) {
    const client = new RawClient(port).say(
      `POST ${path} HTTP/1.1\r\n${host}Content-Type: application/json\r\nContent-Length: ${length}\r\n\r\n`,
    );
    await client.hears(/^HTTP\/1.1 413 [\s\S]*"code":"BODY_TOO_LARGE"/);
    client.hangUp();
  }
});
Server(
  'refuses a chunked body once it exceeds the limit, and accepts one within it',
  { hasLargeWrites: true },
  async ({ port, node }) => {
    const head = `POST / HTTP/1.1\r\n${host}Transfer-Encoding: chunked\r\n\r\n`;
    const chunk = `10000\r\n${'x'.repeat(0x10000)}\r\n`;
    const fits = new RawClient(port).say(head + chunk.repeat(16)).say('0\r\n\r\n');
    await fits.hears(/^HTTP\/1.1 200 /);
    assert.is(node.appends[0]?.contents[0]?.length, mebibyte);
    const client = new RawClient(port).say(head + chunk.repeat(17));
    await client.hears(/^HTTP\/1.1 413 [\s\S]*"code":"BODY_TOO_LARGE"/);
    assert.is(node.appends.length, 1);
  },
);
slow(Server)('uses little memory for a body that arrives one byte at a time', async ({ port, url, http }) => {
  const accepted = once(http.server, 'connection');
  const client = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Transfer-Encoding: chunked\r\n\r\n`);
  const [socket] = (await accepted) as [Socket];
  const chunks = Buffer.from('1\r\nx\r\n'.repeat(300_000));
  const before = heapBytes();
  client.say(chunks);
  await until(() => socket.bytesRead > chunks.length, 'all has come');
  const grown = heapBytes() - before;
  assert.ok(grown < 8 * mebibyte, `${grown} bytes for a body of 300,000`);
  await client.say('0\r\n\r\n').hears(/^HTTP\/1.1 200 /);
  assert.is((await (await fetch(`${url}/messages/1`)).text()).split('x').length, 300_001);
});
Server('disconnects a client that keeps sending a refused body', async ({ port, http }) => {
  const accepted = once(http.server, 'connection');
  const client = await new RawClient(port).opened();
  const [socket] = (await accepted) as [Socket];
  client.say(`POST / HTTP/1.1\r\n${host}Content-Length: 1000000000\r\n\r\n`);
  await client.hears(/^HTTP\/1.1 413 /);
  const block = Buffer.alloc(mebibyte);
  for (let sent = 0; sent < 64 && !client.closed; sent++) {
    client.say(block);
    await new Promise((resolve) => setImmediate(resolve));
  }
  await client.ends();
  assert.ok(socket.bytesRead < 10 * mebibyte, `read ${socket.bytesRead}`);
});
Server(
  'reads a refused body before it closes the connection, so that no reset hides the refusal',
  async ({ port, http }) => {
    const accepted = once(http.server, 'connection');
    const client = await new RawClient(port).opened();
    const [socket] = (await accepted) as [Socket];
    const closed = once(socket, 'close');
    const body = Buffer.alloc(7 * mebibyte);
    client.say(`POST / HTTP/1.1\r\n${host}Connection: close\r\nContent-Length: ${body.length}\r\n\r\n`).say(body);
    await closed;
    assert.ok(socket.bytesRead > body.length, `read ${socket.bytesRead}`);
    assert.match(await client.ends(), /^HTTP\/1.1 413 /);
  },
);
Server('answers Expect: 100-continue with 100 or with a refusal', async ({ port, node }) => {
  const small = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Expect: 100-continue\r\nContent-Length: 5\r\n\r\n`);
  await small.hears(/^HTTP\/1.1 100 Continue\r\n\r\n/);
  small.say('hello');
  await small.hears(/HTTP\/1.1 200 OK/);
  assert.is(String(node.appends[0]?.contents[0]), 'hello');
  const big = new RawClient(port).say(
    `POST / HTTP/1.1\r\n${host}Expect: 100-continue\r\nContent-Length: 99999999\r\n\r\n`,
  );
  assert.not.match(await big.hears(/HTTP\/1.1 413 /), /100 Continue/);
  const odd = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Expect: miracles\r\nContent-Length: 5\r\n\r\n`);
  await odd.hears(/^HTTP\/1.1 400 [\s\S]*HEADER_INVALID/);
});
Server('limits the size and number of headers, and the length of the URL', async ({ port, url }) => {
  const long = new RawClient(port).say(`GET /leader HTTP/1.1\r\n${host}X: ${'x'.repeat(17_000)}\r\n\r\n`);
  assert.match(await long.ends(), /^HTTP\/1.1 431 [\s\S]*HEADERS_TOO_LARGE/);
  const many = new RawClient(port).say(`GET /leader HTTP/1.1\r\n${host}${'X: y\r\n'.repeat(100)}\r\n`);
  await many.hears(/^HTTP\/1.1 431 [\s\S]*HEADERS_TOO_LARGE/);
  many.hangUp();
  const answer = await fetch(`${url}/?message=${'x'.repeat(9000)}`, { method: 'POST' });
  assert.is(answer.status, 414);
});
Server('answers input that is not HTTP with 400 and closes', async ({ port, url }) => {
  for (const noise of ['\x16\x03\x01 hello\r\n\r\n', 'GET / HTTP/1.1\r\nHost\r\n\r\n', 'GET / HTTP/1.1\r\n\r\n']) {
    const client = new RawClient(port).say(noise);
    assert.match(await client.hears(/\r\n\r\n/), /^HTTP\/1.1 400 /);
    client.hangUp();
  }
  const typed = new RawClient(port).say(Buffer.from(`POST /?message=é HTTP/1.1\r\n${host}\r\n`));
  assert.match(
    await typed.hears(/\r\n\r\n\{.*\}/),
    /^HTTP\/1.1 (?:200 |400 [\s\S]*MALFORMED_URL)/,
    'as this Node has it',
  );
  typed.hangUp();
  // Sending both Content-Length and Transfer-Encoding is a request smuggling technique.
  const smuggler = new RawClient(port).say(
    `POST / HTTP/1.1\r\n${host}Content-Length: 5\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n`,
  );
  assert.match(await smuggler.ends(), /^HTTP\/1.1 400 [\s\S]*MALFORMED_REQUEST/);
  assert.ok(await isWell(url));
});
Server('refuses ambiguous framing that could be used for request smuggling', async ({ port, url, node }) => {
  const chunked = 'Transfer-Encoding: chunked\r\n';
  const chunk = '1\r\nx\r\n0\r\n\r\n';
  for (const [head, body] of [
    [`Content-Length: 1\r\n${chunked}`, chunk],
    [`${chunked}Content-Length: 1\r\n`, chunk],
    ['Content-Length: 1\r\nContent-Length: 2\r\n', 'xy'],
    ['Content-Length: 1, 1\r\n', 'x'],
    ['Content-Length: +1\r\n', 'x'],
    ['Content-Length: 0x1\r\n', 'x'],
    ['Content-Length: -1\r\n', 'x'],
    ['Content-Length : 1\r\n', 'x'],
    ['Transfer-Encoding: chunked, identity\r\n', chunk],
    ['Transfer-Encoding: xchunked\r\n', chunk],
    ['Transfer-Encoding : chunked\r\n', chunk],
    [' Content-Length: 1\r\n', 'x'],
    ['X: a\r\n b: c\r\nContent-Length: 1\r\n', 'x'],
    ['X: a\nContent-Length: 1\r\n', 'x'],
    ['X: a\rContent-Length: 1\r\n', 'x'],
    ['X: a\0b\r\nContent-Length: 1\r\n', 'x'],
    [chunked, '1;\n\r\nx\r\n0\r\n\r\n'],
    [chunked, '0x1\r\nx\r\n0\r\n\r\n'],
    [chunked, '-1\r\nx\r\n0\r\n\r\n'],
    [chunked, '1\r\nxx\r\n0\r\n\r\n'],
    [chunked, 'fffffffffffffffff\r\nx\r\n0\r\n\r\n'],
    ['Host: 127.0.0.1\r\nContent-Length: 1\r\n', 'x'],
  ]) {
    const client = new RawClient(port).say(`POST / HTTP/1.1\r\n${host}${head}\r\n${body}`);
    const text = await client.hears(/\r\n\r\n\{.*\}|^HTTP\/1.1 200/);
    assert.match(text, /^HTTP\/1.1 400 [\s\S]*MALFORMED_REQUEST/, JSON.stringify([head, body]));
    client.hangUp();
  }
  assert.is(node.appends.length, 0);
  assert.ok(await isWell(url));
});
Server('answers pipelined requests in order', async ({ port }) => {
  const post = (text: string): string => `POST /?message=${text} HTTP/1.1\r\n${host}\r\n`;
  const client = new RawClient(port).say(post('a') + post('b') + post('c'));
  const text = await client.hears(/"id":3/);
  assert.equal([...text.matchAll(/"id":(\d)/g)].map(([, id]) => id), ['1', '2', '3']); // biome-ignore format: one line
});
slow(Server)(
  'limits how many requests one connection may pipeline',
  { limits: { maxPipelined: 20 } },
  async ({ port, url, node }) => {
    node.holding = true;
    const post = `POST /?message=a HTTP/1.1\r\n${host}\r\n`;
    const client = await new RawClient(port).opened();
    const before = heapBytes();
    for (let i = 0; i < 30; i++) {
      client.say(post.repeat(1000));
      await new Promise((resolve) => setImmediate(resolve));
    }
    await until(() => node.appends.length === 16, 'the first ones arrive');
    assert.ok(await isWell(url));
    const grown = heapBytes() - before;
    assert.ok(grown < 40 * mebibyte, `${grown} bytes for 30,000 requests`);
    node.release();
    const text = await client.ends();
    assert.is(text.match(/HTTP\/1.1 200/g)?.length, 20);
    assert.match(text, /HTTP\/1.1 503 [\s\S]*"code":"OVERLOADED"/);
    assert.is(node.appends.length, 20);
    // A client that reads its responses may continue indefinitely.
    const reader = new RawClient(port);
    for (let i = 0; i < 50; i++) {
      reader.received = '';
      reader.say(`GET /leader HTTP/1.1\r\n${host}\r\n`.repeat(2));
      await reader.hears(/200 OK[\s\S]*200 OK/);
    }
  },
);
Server(
  'refuses requests above its overall limit, and serves again when there is room',
  { limits: { maxRequests: 5 } },
  async ({ port, url, node }) => {
    node.holding = true;
    const clients = Array.from({ length: 7 }, () =>
      new RawClient(port).say(`POST /?message=a HTTP/1.1\r\n${host}\r\n`),
    );
    await until(() => node.appends.length === 5, 'five are served');
    await until(() => clients.filter(({ received }) => received !== '').length === 2, 'two are refused');
    for (const { received } of clients.filter((client) => client.received !== ''))
      assert.match(received, /^HTTP\/1.1 503 [\s\S]*Retry-After: 1\r\n[\s\S]*"code":"OVERLOADED"/);
    assert.ok(await isWell(url), 'the health of a busy node is still told');
    const refused = clients.find(({ received }) => received !== '') as RawClient;
    node.release();
    await until(() => clients.every(({ received }) => received !== ''), 'all are answered');
    refused.received = '';
    await refused.say(`POST /?message=b HTTP/1.1\r\n${host}\r\n`).hears(/^HTTP\/1.1 200 /);
  },
);
slow(Server)(
  'ignores upgrade requests on other routes, and closes the connection once it is idle',
  { limits: { keepAliveMs: 20 } },
  async ({ port, url }) => {
    const upgrade =
      'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n';
    const ask = async (request: string, answer: RegExp): Promise<void> => {
      assert.match(await new RawClient(port).say(`${request} HTTP/1.1\r\n${host}${upgrade}\r\n`).ends(), answer);
    };
    const foreign = 'Origin: https://evil.example\r\n';
    await Promise.all([
      ...['/peer', '/lively'].map((path) => ask(`GET ${path}`, /^HTTP\/1.1 404 [\s\S]*NOT_FOUND/)),
      ask('GET /leader', /^HTTP\/1.1 200 /),
      ask('POST /?message=a', /^HTTP\/1.1 200 /),
      ask('CONNECT localhost:22', /^$/),
      ...['/', '/messages'].map(async (path) => {
        const client = new RawClient(port).say(`POST ${path} HTTP/1.1\r\n${host}${foreign}${upgrade}\r\n`);
        assert.match(await client.ends(), /^HTTP\/1.1 403 [\s\S]*FOREIGN_ORIGIN/);
      }),
    ]);
    assert.ok(await isWell(url));
  },
);
Server('decompresses only gzip, and only up to the limit, so a small body stays small', async ({ port, node }) => {
  const bomb = gzipSync(Buffer.alloc(8 * mebibyte));
  for (const encoding of ['gzip', 'deflate', 'br', 'GZIP', 'x-gzip', 'identity, gzip', 'zstd']) {
    const client = new RawClient(port);
    client.say(`POST / HTTP/1.1\r\n${host}Content-Encoding: ${encoding}\r\nContent-Length: ${bomb.length}\r\n\r\n`);
    client.say(bomb);
    const isGzip = encoding.toLowerCase() === 'gzip';
    await client.hears(isGzip ? /^HTTP\/1.1 413 .*BODY_TOO_LARGE/s : /^HTTP\/1.1 415 .*MEDIA_TYPE_UNSUPPORTED/s);
    client.hangUp();
  }
  assert.is(node.appends.length, 0);
});
Server('forgets a client that disconnects in the middle of its body', async ({ port, url, node, lines }) => {
  const client = await new RawClient(port).opened();
  client.say(`POST / HTTP/1.1\r\n${host}Content-Length: 30\r\n\r\nabc`);
  client.hangUp();
  const gone = (): boolean => lines.some(({ fields }) => fields.status === 499);
  await until(gone, 'the request ends');
  assert.ok(await isWell(url));
  assert.is(node.appends.length, 0);
});
slow(Server)('stops reading the log when the reader of a list goes away', async ({ port, url, node, http }) => {
  for (let i = 0; i < 60; i++) node.fill(new Array(100).fill('x'.repeat(10_000)));
  const client = new RawClient(port).say(`GET /messages HTTP/1.1\r\n${host}\r\n`);
  await client.hears(/"id":1,/);
  client.hangUp();
  let connections = -1;
  const count = (): void => void http.server.getConnections((_error, open) => (connections = open));
  const isGone = (): boolean => {
    count();
    return connections === 0;
  };
  await until(isGone, 'the connection ends');
  const { readCalls } = node;
  assert.ok(await isWell(url));
  assert.is(node.readCalls, readCalls);
  assert.ok(node.bytesRead < 40 * mebibyte, `read ${node.bytesRead}`);
});
slow(Server)(
  'buffers little for a stalled reader, and eventually disconnects it',
  { limits: { stallMs: 60 } },
  async ({ port, url, node }) => {
    for (let i = 0; i < 100; i++) node.fill(new Array(100).fill('x'.repeat(10_000)));
    const before = process.memoryUsage().arrayBuffers;
    const client = new RawClient(port).say(`GET /messages HTTP/1.1\r\n${host}\r\n`);
    await client.hears(/"id":1,/);
    client.socket.pause();
    let calls = -1;
    while (calls !== node.readCalls) {
      calls = node.readCalls;
      await new Promise((resolve) => setImmediate(resolve));
    }
    assert.ok(node.bytesRead < 50 * mebibyte, `read ${node.bytesRead} of 100 MB`);
    assert.ok(process.memoryUsage().arrayBuffers - before < 16 * mebibyte);
    const openConnections = async (): Promise<string | undefined> => {
      const text = await metricsAt(url);
      return text.match(/dlog_http_open_connections (\d+)/)?.[1];
    };
    while ((await openConnections()) !== '1') await new Promise((resolve) => setImmediate(resolve));
    client.socket.resume();
    const text = await client.ends();
    assert.not.match(text, /\r\n0\r\n\r\n$/, 'a list that is not whole has no end');
  },
);
Server('aborts a list that cannot be read to its end, and logs an error', async ({ port, node, lines }) => {
  for (let i = 0; i < 10; i++) node.fill(new Array(100).fill('x'.repeat(1000)));
  const { read } = node;
  node.read = async (afterId, ...rest) => (afterId < 500 ? read(afterId, ...rest) : []);
  const client = new RawClient(port).say(`GET /messages HTTP/1.1\r\n${host}\r\n`);
  assert.not.match(await client.ends(), /\]/);
  assert.is(lines.find(({ event }) => event === 'read_broken')?.level, 'error');
});
Server(
  'answers connections above its limit with 503, and closes them',
  { limits: { maxConnections: 2 } },
  async ({ port }) => {
    const ask = `GET /leader HTTP/1.1\r\n${host}\r\n`;
    const first = new RawClient(port).say(ask);
    const second = new RawClient(port).say(ask);
    await first.hears(/200 OK/);
    await second.hears(/200 OK/);
    const third = new RawClient(port).say(ask);
    assert.match(await third.ends(), /^HTTP\/1.1 503 [\s\S]*TOO_MANY_CONNECTIONS/);
    first.say(`GET /health HTTP/1.1\r\n${host}\r\n`);
    await first.hears(/"code":"FEW_CONNECTIONS_LEFT","hint":"Clients are using \d of 2 connections/);
    first.hangUp();
    await first.ends();
    second.say(ask);
    await second.hears(/200 OK[\s\S]*200 OK/);
  },
);
Server('stops gracefully: pending responses are sent, and idle and silent connections are closed', async (world) => {
  const { port, node } = world;
  const idle = new RawClient(port).say(`GET /leader HTTP/1.1\r\n${host}\r\n`);
  await idle.hears(/200 OK/);
  const silent = await new RawClient(port).opened();
  node.holding = true;
  const busy = new RawClient(port).say(`POST /?message=a HTTP/1.1\r\n${host}\r\n`);
  await until(() => node.appends.length === 1, 'the write arrives');
  const stopped = world.stop();
  await idle.ends();
  await silent.ends();
  node.release();
  assert.match(await busy.ends(), /^HTTP\/1.1 200 OK[\s\S]*"id":1/);
  await stopped;
});
Server(
  "drains gracefully: each connection's last response says so, and no recently active client is cut off",
  { limits: { quietMs: 200 } },
  async ({ http, port, node }) => {
    const ask = `GET /leader HTTP/1.1\r\n${host}\r\n`;
    node.holding = true;
    const write = `POST /?message=a HTTP/1.1\r\n${host}\r\n`;
    const busy = new RawClient(port).say(write + write);
    await until(() => node.appends.length === 2, 'the writes arrive');
    const [idle, quiet] = [new RawClient(port).say(ask), new RawClient(port).say(ask)];
    for (const client of [idle, quiet]) await client.hears(/200 OK/);
    const left = http.leave();
    idle.say(ask);
    const refused = new RawClient(port);
    assert.is(await refused.ends(), '');
    busy.say(write);
    await until(() => node.appends.length === 3, 'another one, since none was the last yet');
    assert.match(await idle.ends(), /keep-alive[\s\S]*200 OK[\s\S]*Connection: close\r\n/);
    node.release();
    await busy.hears(/Connection: close/);
    busy.say(write);
    const answers = (await busy.ends()).split('HTTP/1.1 200 OK').slice(1);
    assert.equal(
      answers.map((answer) => /Connection: (.*)\r\n/.exec(answer)?.[1]),
      ['keep-alive', 'keep-alive', 'close'],
    );
    assert.is(node.appends.length, 3, 'what came behind the last answer is not begun');
    assert.not.match(await quiet.ends(), /close/);
    await left;
  },
);
Server('refuses a partly received request when it stops', async (world) => {
  const client = new RawClient(world.port);
  client.say(`POST / HTTP/1.1\r\n${host}Content-Type: text/plain\r\nExpect: 100-continue\r\nContent-Length: 9\r\n\r\n`);
  await client.hears(/^HTTP\/1.1 100 Continue\r\n\r\n/);
  client.say('half');
  const stopped = world.stop();
  const text = await client.ends();
  await stopped;
  assert.match(text, /\r\n\r\nHTTP\/1.1 503 [\s\S]*Connection: close[\s\S]*"STOPPING","outcome":"not_done"/);
});
Server('does not wait forever for pending responses when it stops', { limits: { stopGraceMs: 20 } }, async (world) => {
  world.node.holding = true;
  const busy = new RawClient(world.port).say(`POST /?message=a HTTP/1.1\r\n${host}\r\n`);
  await until(() => world.node.appends.length === 1, 'the write arrives');
  await world.stop();
  assert.is(await busy.ends(), '');
});
Server.run();
