/** Admission control: which connections a node pauses, which it resumes, and which it turns away. */
import type { IncomingMessage } from 'node:http';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { asRecord } from '../../../protocol/unknown.ts';
import { type HttpWorld, httpSuite, RawClient, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';
import { pause } from '../../support/waiting.ts';

const AdmissionControl = httpSuite('admission control');
const host = 'Host: localhost\r\n';
const write = (name: string): string => `POST /?message=${name} HTTP/1.1\r\n${host}\r\n`;
const read = `GET /leader HTTP/1.1\r\n${host}\r\n`;

/** Opens `count` clients, each with one write that the node leaves unanswered. */
async function busy({ port, node }: HttpWorld, count: number): Promise<RawClient[]> {
  node.holding = true;
  const clients = Array.from({ length: count }, (_, i) => new RawClient(port).say(write(`busy${i}`)));
  await until(() => node.appends.length === count, 'the node is busy');
  return clients;
}
const contents = ({ node }: HttpWorld): string[] => node.appends.map((each) => String(each.contents[0]));
const answers = ({ received }: RawClient): number => received.split('HTTP/1.1 200').length - 1;
const refusals = ({ received }: RawClient): number => received.split('HTTP/1.1 503').length - 1;
/** Lets the server read whatever has arrived. It shares our event loop, so that takes a few turns, however slow they are. */
async function aWhile(): Promise<void> {
  for (let turn = 0; turn < 10; turn++) await pause(1);
}
/** Paused connections are resumed twenty times per `holdMs` regardless of load. With this value, that never happens in a test. */
const patientMs = 20 * 60_000;

AdmissionControl(
  'pauses connections while the node is busy, and resumes them in the order in which they were paused',
  { limits: { maxWaiting: 5, holdMs: patientMs } },
  async (world) => {
    const { port, node } = world;
    const clients = await busy(world, 5);
    for (const name of ['a', 'b', 'c']) {
      const client = new RawClient(port).say(write(`${name}1`));
      clients.push(client);
      await until(() => contents(world).includes(`${name}1`), 'its first request is taken');
      client.say(write(`${name}2`));
    }
    await aWhile();
    assert.is(node.appends.length, 8);
    node.release();
    await Promise.all(clients.map((client) => client.hears(/200 OK/)));
    await until(() => node.appends.length === 11, 'all are taken');
    assert.equal(contents(world).slice(8), ['a2', 'b2', 'c2']);
  },
);
AdmissionControl(
  "neither pauses nor sheds a connection if Node's private handle cannot stop reading, and refuses the surplus instead",
  { limits: { maxWaiting: 1, maxRequests: 2, holdMs: 0 } },
  async (world) => {
    const [first] = await busy(world, 1);
    world.http.server.prependListener('request', ({ socket }: IncomingMessage) => {
      Object.assign(asRecord(asRecord(socket)._handle), { readStop: undefined });
    });
    const client = new RawClient(world.port).say(read);
    await until(() => answers(client) === 1, 'the read is answered');
    await aWhile(); // A connection that counted as paused would be shed now.
    client.say(write('taken') + write('surplus'));
    await until(() => world.node.appends.length === 2, 'the connection is still read');
    world.node.release();
    await client.hears(/200 OK.*200 OK.*503 .*requests from all clients/s);
    await first?.hears(/200 OK/);
    assert.equal(contents(world), ['busy0', 'taken']);
  },
);
AdmissionControl(
  'resumes clients that wait for each response before those that pipeline',
  { limits: { maxWaiting: 5, holdMs: patientMs } },
  async (world) => {
    const { port, node } = world;
    await busy(world, 5);
    const greedy = new RawClient(port).say(write('greedy').repeat(3));
    await until(() => node.appends.length === 8, 'all that it sent at once is taken');
    const patient = new RawClient(port).say(write('patient'));
    await until(() => node.appends.length === 9, 'its request is taken');
    await aWhile();
    greedy.say(write('greedy2'));
    patient.say(write('patient2'));
    await aWhile();
    assert.is(node.appends.length, 9);
    node.release();
    await until(() => node.appends.length === 11, 'both went on');
    assert.equal(contents(world).slice(9), ['patient2', 'greedy2']);
  },
);
AdmissionControl(
  'pauses a connection after a body, never in the middle of it',
  { limits: { maxWaiting: 5, holdMs: patientMs } },
  async (world) => {
    const { port, node } = world;
    const clients = await busy(world, 5);
    const client = await new RawClient(port).opened();
    clients.push(client);
    client.say(`POST / HTTP/1.1\r\n${host}Content-Type: text/plain\r\nContent-Length: 6\r\n\r\nwho`);
    await aWhile();
    client.say('le');
    await aWhile();
    client.say('r');
    await until(() => node.appends.length === 6, 'its body is read');
    client.say(write('behind'));
    await aWhile();
    assert.equal(contents(world).slice(5), ['wholer']);
    node.release();
    await client.hears(/200 OK[\s\S]*200 OK/);
  },
);
AdmissionControl(
  'pauses a connection after a body that no route has read yet',
  { limits: { maxWaiting: 18, maxRequests: 20, holdMs: patientMs } },
  async ({ port, node }) => {
    const post = `POST / HTTP/1.1\r\n${host}Content-Type: text/plain\r\nContent-Length: 4\r\n\r\nbody`;
    node.holding = true;
    const client = new RawClient(port).say(write('first'));
    await until(() => node.appends.length === 1, "Node's parser has taken over the connection");
    client.say(post.repeat(19));
    await until(() => node.appends.length === 16, 'a part is begun');
    client.say(post); // The node would refuse this one if it read it now.
    await aWhile();
    node.release();
    await until(() => answers(client) + refusals(client) === 21, 'all are answered');
    assert.is(refusals(client), 0);
  },
);
AdmissionControl(
  'keeps a connection paused after a backlog of its responses has drained',
  { limits: { maxWaiting: 5, maxRequests: 5, holdMs: patientMs } },
  async (world) => {
    await busy(world, 5);
    const client = new RawClient(world.port).say(read.repeat(500));
    await until(() => refusals(client) === 500, 'all are refused');
    client.say(write('behind'));
    await aWhile();
    assert.is(refusals(client), 500);
    world.node.release();
    await client.hears(/200 OK/);
  },
);
AdmissionControl(
  'resumes only a few pipelining clients at a time, however little they had sent before the pause',
  { limits: { maxWaiting: 5, maxRequests: 500, holdMs: patientMs } },
  async (world) => {
    const { port, node } = world;
    await busy(world, 5);
    const clients = Array.from({ length: 16 }, () => new RawClient(port).say(write('early').repeat(2)));
    await until(() => node.appends.length === 5 + 32, 'their first requests are taken');
    for (const client of clients) client.say(write('backlog').repeat(60));
    await aWhile();
    node.release();
    await until(() => clients.every((client) => answers(client) + refusals(client) === 62), 'all are answered');
    assert.is(Math.max(...clients.map(refusals)), 0);
  },
);
AdmissionControl(
  'answers reads while writes wait for a leader',
  { limits: { maxWaiting: 5, holdMs: 400 } },
  async (world) => {
    await busy(world, 5);
    const reader = new RawClient(world.port);
    for (let i = 0; i < 5; i++) {
      reader.received = '';
      await reader.say(read).hears(/200 OK/);
    }
  },
);
AdmissionControl(
  'does not count incomplete bodies or live tails as load',
  { limits: { maxWaiting: 5, holdMs: patientMs } },
  async (world) => {
    const { port, node } = world;
    for (let i = 0; i < 4; i++)
      new RawClient(port).say(`POST / HTTP/1.1\r\n${host}Content-Type: text/plain\r\nContent-Length: 6\r\n\r\nwho`);
    const tails = Array.from({ length: 4 }, () =>
      new RawClient(port).say(`GET /messages HTTP/1.1\r\n${host}Accept: text/event-stream\r\n\r\n`),
    );
    await Promise.all(tails.map((tail) => tail.hears(/200 OK/)));
    await aWhile();
    const client = new RawClient(port);
    for (const name of ['one', 'two', 'three']) {
      client.received = '';
      await client.say(write(name)).hears(/200 OK/);
    }
    assert.is(node.appends.length, 3);
  },
);
AdmissionControl(
  'turns away a connection that has waited too long, without reading what it has sent',
  { limits: { maxWaiting: 5, holdMs: 1 } },
  async (world) => {
    const { port, node, url } = world;
    await busy(world, 5);
    const late = new RawClient(port);
    // Now and then the connection is resumed in time, so keep trying.
    await until(() => {
      late.say(read);
      return late.closed;
    }, 'it is turned away');
    assert.match(
      late.received.slice(late.received.indexOf('HTTP/1.1 503')),
      /^HTTP\/1.1 503 [\s\S]*Retry-After: 1\r\n[\s\S]*Connection: close\r\n[\s\S]*"OVERLOADED"/,
    );
    const page = new RawClient(port);
    await until(() => {
      page.say(`GET /leader HTTP/1.1\r\n${host}User-Agent: Mozilla/5.0\r\n\r\n`);
      return page.closed;
    }, 'a browser is turned away');
    assert.not.match(page.received, /HTTP\/1.1 503/, 'it asks again by itself');
    assert.is((await fetch(`${url}/health`)).status, 200);
    assert.is(node.appends.length, 5);
    node.release();
    const after = new RawClient(port);
    await after.say(write('after')).hears(/200 OK/);
  },
);
slow(AdmissionControl)(
  'does not mistake a connection for a backlogged one because of its earlier traffic',
  { limits: { maxWaiting: 5, holdMs: 500 } },
  async (world) => {
    const old = new RawClient(world.port);
    for (let i = 0; i < 20; i++) {
      old.received = '';
      await old.say(`GET /leader HTTP/1.1\r\n${host}X-Long: ${'x'.repeat(8_000)}\r\n\r\n`).hears(/200 OK/);
    }
    await pause(600);
    await busy(world, 5);
    old.say(read);
    await pause(150);
    assert.not.match(old.received, /HTTP\/1.1 503/);
    assert.not.ok(old.closed);
  },
);
slow(AdmissionControl)(
  'leaves a connection alone that Node itself has paused because the client reads no responses',
  { limits: { maxWaiting: 5, holdMs: 1_000 } },
  async (world) => {
    const clients = await busy(world, 5);
    const lazy = await new RawClient(world.port).opened();
    lazy.socket.pause();
    const asked = 300; // More than the kernel buffers hold.
    for (let i = 0; i < asked; i++) {
      lazy.say(`GET /openapi.json HTTP/1.1\r\n${host}\r\n`);
      if (i % 20 === 0) await pause(5);
    }
    await pause(500);
    // The responses are counted as they come, because together they have many megabytes.
    let [count, rest] = [0, ''];
    lazy.socket.removeAllListeners('data').on('data', (text: string) => {
      count += (rest.slice(-11) + text).split('HTTP/1.1 200').length - 1;
      rest = (rest + text).slice(-300);
    });
    lazy.socket.resume();
    await until(() => lazy.closed || count >= asked, 'all answers');
    assert.is(count, asked, rest);
    for (const client of [...clients, lazy]) client.hangUp();
  },
);
AdmissionControl('spreads a burst of requests over several turns of the event loop', async ({ port, node }) => {
  let turns = 0;
  const count = (): void => {
    turns++;
    if (node.appends.length < 100) setImmediate(count);
  };
  const append = node.append.bind(node);
  node.append = (request) => {
    if (node.appends.length === 0) setImmediate(count);
    for (const until = performance.now() + 2; performance.now() < until;);
    return append(request);
  };
  const client = new RawClient(port).say(write('burst').repeat(100));
  await until(() => answers(client) === 100, 'all are answered');
  assert.ok(turns >= 10, `${turns} turns`);
});
AdmissionControl(
  'starts only part of a pipelined burst, and the rest only while the client takes its responses',
  async ({ port, node }) => {
    node.holding = true;
    const client = new RawClient(port).say(write('burst').repeat(100));
    await until(() => node.appends.length === 16, 'a part is begun');
    await aWhile();
    assert.is(node.appends.length, 16);
    node.release();
    await until(() => answers(client) === 100, 'all are answered');
    client.hangUp();

    node.holding = true;
    const gone = new RawClient(port).say(write('gone').repeat(100));
    await until(() => node.appends.length === 116, 'a part is begun');
    gone.hangUp();
    await aWhile();
    node.release();
    await aWhile();
    assert.is(node.appends.length, 116);
  },
);
AdmissionControl(
  'forgets the requests of disconnected clients, including pipelined ones',
  { limits: { maxRequests: 5 } },
  async ({ port, node }) => {
    for (let round = 0; round < 4; round++) {
      node.holding = true;
      const before = node.appends.length;
      const client = new RawClient(port).say(write('gone').repeat(4));
      await until(() => node.appends.length === before + 4, 'they are taken');
      client.hangUp();
      await aWhile();
      node.release();
    }
    const client = new RawClient(port);
    client.say(write('here').repeat(4));
    await until(() => answers(client) === 4, 'all are answered');
  },
);
AdmissionControl('does not count an open WebSocket as a request', { limits: { maxRequests: 5 } }, async ({ port }) => {
  const sockets = Array.from({ length: 8 }, () => new WebSocket(`ws://127.0.0.1:${port}/append`));
  await Promise.all(sockets.map((socket) => new Promise((resolve) => socket.once('open', resolve))));
  const client = new RawClient(port);
  await client.say(write('beside')).hears(/200 OK/);
  client.hangUp();
  for (const socket of sockets) socket.terminate();
});
AdmissionControl.run();
