/** Append streams under pressure: backpressure, timeouts and shutdown. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import * as assert from 'uvu/assert';
import { requestError } from '../../support/faultyFacade.ts';
import { type HttpWorld, httpSuite, RawClient, until } from '../../support/httpWorld.ts';
import { slow } from '../../support/seeds.ts';
import { frameOf, handshake, StreamClient } from '../../support/streamClient.ts';
import { blockEventLoop, pause } from '../../support/waiting.ts';

const Pressure = httpSuite('append streams under pressure');
const Patience = httpSuite('append streams with slow clients');
const Stop = httpSuite('append streams at shutdown');
const mebibyte = 1024 * 1024;

const turns = async (count: number): Promise<void> => {
  for (let i = 0; i < count; i++) await new Promise((resolve) => setImmediate(resolve));
};

/** Opens a client, and also returns the server's end of its socket. */
async function open(world: HttpWorld, query = ''): Promise<{ client: StreamClient; socket: Socket }> {
  const accepted = once(world.http.server, 'connection');
  const client = await new StreamClient(world.port, query).opened();
  const [socket] = (await accepted) as [Socket];
  return { client, socket };
}

/** Waits until the server has read nothing for a while. */
async function readingStopped(socket: Socket): Promise<number> {
  for (let read = -1; read !== socket.bytesRead;) {
    read = socket.bytesRead;
    await turns(20);
    await pause(30);
  }
  return socket.bytesRead;
}

const framesAsked = ({ node }: HttpWorld): number =>
  node.appends.reduce((sum, { contents }) => sum + contents.length, 0);

slow(Pressure)(
  'stop reading at their limit of bytes while the node does not answer, and lose nothing',
  { hasLargeWrites: true },
  async (world) => {
    world.node.holding = true;
    const { client, socket } = await open(world);
    const message = 'x'.repeat(10_000);
    for (let i = 0; i < 3000; i++) client.send(`${i} ${message}`);
    const read = await readingStopped(socket);
    assert.ok(read > 3 * mebibyte && read < 7 * mebibyte, `read ${read} of 30 MB`);
    assert.ok(client.socket.bufferedAmount > 10 * mebibyte, 'the client feels it');
    world.node.release();
    const { lines } = await client.finish();
    assert.is(lines.at(-1)?.n, 3000);
    const all = world.node.appends.flatMap(({ contents }) =>
      contents.map((content) => Number.parseInt(`${content}`, 10)),
    );
    assert.is(all.length, 3000);
    assert.ok(all.every((n, i) => n === i));
  },
);
slow(Pressure)(
  'stop reading at their limit of frames',
  { hasLargeWrites: true, limits: { maxStreamFrames: 100 } },
  async (world) => {
    world.node.holding = true;
    const { client, socket } = await open(world, '?session=s');
    for (let i = 0; i < 30_000; i++) client.send('a');
    await readingStopped(socket);
    // One socket read is always processed whole, and that is up to 64 KiB of 7-byte frames.
    assert.ok(framesAsked(world) >= 100 && framesAsked(world) < 100 + 10_000, `${framesAsked(world)} frames`);
    world.node.release();
    assert.is((await client.finish()).lines.at(-1)?.n, 30_000);
  },
);
slow(Pressure)(
  'let one frame through, however large it is and however tight the limits are',
  { hasLargeWrites: true, limits: { maxStreamBytes: 1, maxStreamFrames: 1, maxStreamAnswerBytes: 0 } },
  async (world) => {
    const { client } = await open(world, '?format=ndjson');
    const line = `${JSON.stringify('x'.repeat(mebibyte - 100))}\n`;
    for (let i = 0; i < 3; i++) client.send(line.repeat(4));
    const { lines } = await client.finish();
    assert.is(lines.at(-1)?.n, 3);
    assert.is(framesAsked(world), 12);
  },
);
slow(Pressure)('stop reading and wait while the node is overloaded', { hasLargeWrites: true }, async (world) => {
  world.node.refusing = requestError('OVERLOADED');
  const { client, socket } = await open(world);
  for (let i = 0; i < 2000; i++) client.send('x'.repeat(10_000));
  const read = await readingStopped(socket);
  assert.ok(read < 3 * mebibyte, `read ${read} of 20 MB`);
  assert.is(world.node.appends.length, 0, 'it is not asked in vain');
  world.node.refusing = null;
  assert.is((await client.finish()).lines.at(-1)?.n, 2000);
});
Pressure('give up if an overload outlasts the write timeout', async (world) => {
  world.node.refusing = requestError('OVERLOADED');
  world.node.writeError = requestError('OVERLOADED');
  const { client } = await open(world, '?timeout=60');
  client.send('a', 'b');
  const { code, reason, failure } = await client.closed;
  assert.equal([code, reason], [1013, 'OVERLOADED']);
  assert.equal([failure?.n, failure?.code, failure?.outcome], [1, 'OVERLOADED', 'not_done']);
  assert.is(world.node.status().lastId, 0);
});
slow(Pressure)(
  'stop reading from a client that does not read its acknowledgements, and eventually disconnect it',
  { limits: { stallMs: 1000, maxStreamFrames: 500 } },
  async (world) => {
    // Insert other messages, so that no two acknowledgements share a line.
    world.node.judge = () => {
      world.node.fill(['between']);
      return undefined;
    };
    const accepted = once(world.http.server, 'connection');
    const client = new RawClient(world.port).say(handshake('/append?session=s'));
    const [socket] = (await accepted) as [Socket];
    await client.hears(/101 Switching/);
    socket.cork(); // Simulates full kernel buffers, which would take megabytes to fill.
    const block = Buffer.concat(Array.from({ length: 1000 }, () => frameOf('m')));
    for (let sent = 0; sent < 100; sent++) client.say(block);
    let waiting = 0;
    await until(() => {
      waiting = Math.max(waiting, socket.writableLength);
      return socket.destroyed;
    }, 'it is cut off');
    assert.ok(framesAsked(world) < 20_000, `${framesAsked(world)} frames were taken`);
    assert.ok(waiting < 2 * mebibyte, `${waiting} bytes of answers waited`);
    await until(() => world.lines.some(({ fields }) => fields.code === 'REQUEST_TIMEOUT'), 'its line in the log');
  },
);

// ---------------------------------------------------------------------------------------------------- slow clients

slow(Patience)(
  'keep an idle client for as long as it answers pings, and disconnect a dead one',
  { limits: { heartbeatMs: 400 } }, // The live client shares our event loop, so its pongs can be late.
  async (world) => {
    const { client: alive } = await open(world);
    const dead = new RawClient(world.port).say(handshake());
    await dead.hears(/101 Switching/);
    assert.ok((await dead.ends()).includes('\ufffd\0'), 'it was pinged: 0x89 0x00');
    await pause(1_000);
    assert.is(alive.isClosed, false);
    assert.is((await alive.send('still here').finish()).lines[0]?.n, 1);
  },
);
Patience(
  'do not consider a client dead while they are not reading from it',
  { hasLargeWrites: true, limits: { heartbeatMs: 50, stallMs: 200, maxStreamFrames: 2 } },
  async (world) => {
    world.node.holding = true;
    const { client } = await open(world);
    for (let i = 0; i < 50; i++) client.send('x'.repeat(100_000));
    await pause(400);
    assert.is(client.isClosed, false);
    world.node.release();
    assert.is((await client.finish()).lines.at(-1)?.n, 50);
  },
);
Patience(
  'do not consider a client dead that has sent its close frame and awaits acknowledgements',
  { limits: { heartbeatMs: 50, stallMs: 200 } },
  async (world) => {
    world.node.holding = true;
    const { client } = await open(world);
    const ended = client.send('a', 'b').finish();
    await pause(300);
    assert.is(client.isClosed, false);
    world.node.release();
    const { code, lines } = await ended;
    assert.equal([code, lines.at(-1)?.n], [1000, 2]);
  },
);
Patience(
  'time out a stalled frame after acknowledging the earlier ones',
  { limits: { stallMs: 100, heartbeatMs: 10_000 } },
  async ({ port }) => {
    const client = new RawClient(port).say(handshake());
    await client.hears(/101 Switching/);
    client.say(Buffer.concat([frameOf('whole'), frameOf('half of a frame').subarray(0, 9)]));
    assert.match(await client.ends(), /"n":1,"first_id"[\s\S]*"n":2,"error":"Request timeout"[\s\S]*a message stalled/);
  },
);
Patience(
  'do not time out a frame that arrived while the process was paused',
  { limits: { stallMs: 100, heartbeatMs: 10_000 } },
  async ({ port }) => {
    const client = new RawClient(port).say(handshake());
    await client.hears(/101 Switching/);
    const frame = frameOf('some message');
    for (let sent = 0; sent < 6; sent++) {
      client.say(frame.subarray(sent, sent + 1));
      await pause(30);
    }
    client.say(frame.subarray(6));
    blockEventLoop(300);
    await client.hears(/"n":1,"first_id"/);
  },
);
Patience(
  'time out a message that stalls between fragments, even if the client answers pings',
  { limits: { stallMs: 100, heartbeatMs: 10_000 } },
  async ({ port }) => {
    const client = new RawClient(port).say(handshake());
    await client.hears(/101 Switching/);
    client.say(frameOf('a beginning', { final: false }));
    const pongs = setInterval(() => client.say(frameOf('', { opcode: 10 })), 20).unref();
    assert.match(await client.ends(), /"n":1,"error":"Request timeout"/);
    clearInterval(pongs);
  },
);
slow(Patience)(
  'wait for a long frame that makes progress, but time out one that only trickles',
  { limits: { stallMs: 250, heartbeatMs: 10_000 } },
  async ({ port, node }) => {
    const steady = new RawClient(port).say(handshake());
    const trickling = new RawClient(port).say(handshake());
    await Promise.all([steady.hears(/101 Switching/), trickling.hears(/101 Switching/)]);
    const frame = frameOf('x'.repeat(1_000_000));
    const began = performance.now();
    let [sent, trickled] = [0, 14]; // The frame header does not count as message bytes, so send it whole.
    trickling.say(frame.subarray(0, trickled));
    const send = (upTo: number): void => {
      if (upTo > sent) steady.say(frame.subarray(sent, upTo));
      sent = Math.max(sent, upTo);
    };
    // Send 10 kB per second, even if this process is slow.
    const drip = setInterval(() => {
      send(Math.min(900_000, Math.ceil(10 * (performance.now() - began))));
      trickling.say(frame.subarray(trickled, ++trickled));
    }, 20).unref();
    assert.match(await trickling.ends(), /Request timeout[\s\S]*less than 1024 bytes per second/);
    assert.ok(!steady.closed, 'the other one goes on');
    clearInterval(drip);
    send(frame.length);
    await steady.hears(/"n":1,"first_id"/);
    steady.hangUp();
    assert.is(node.appends[0]?.contents[0]?.length, 1_000_000);
  },
);

// ------------------------------------------------------------------------------------------------------------ stop

Stop('acknowledge submitted frames, say why they close, and do not delay the server', async (world) => {
  world.node.holding = true;
  const { client } = await open(world, '?session=s');
  client.send('a', 'b');
  await until(() => world.node.appends.length === 2, 'they arrive');
  const stopped = world.http.stop();
  client.send('too late');
  await turns(20);
  world.node.release();
  const { code, reason, lines, failure } = await client.closed;
  await stopped;
  assert.equal([code, reason], [1001, 'STOPPING']);
  assert.is(lines[0]?.n, 2);
  assert.equal([failure?.n, failure?.code, failure?.outcome], [3, 'STOPPING', 'not_done']);
  assert.is(world.node.appends.length, 2);
});
Stop(
  'report an unknown outcome if the node does not answer in time',
  { limits: { stopGraceMs: 200 } },
  async (world) => {
    world.node.holding = true;
    const { client } = await open(world);
    client.send('a');
    await until(() => world.node.appends.length === 1, 'it arrives');
    const stopped = world.http.stop();
    const { code, failure } = await client.closed;
    assert.equal([code, failure?.n, failure?.code, failure?.outcome], [1001, 1, 'STOPPING', 'unknown']);
    await stopped;
  },
);
Stop('do not wait for a client that does not close', { limits: { stopGraceMs: 100 } }, async (world) => {
  const client = new RawClient(world.port).say(handshake());
  await client.hears(/101 Switching/);
  await world.http.stop();
  assert.match(await client.ends(), /"n":1,"error":"Node stopping"/);
});

Pressure.run();
Patience.run();
Stop.run();
