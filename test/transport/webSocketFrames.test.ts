/** Frames on peer connections, and how connections close. */
import { once } from 'node:events';
import { Socket } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Connection } from '../../actors/ports.ts';
import { WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { addressOf, host, type PeerTestbed, secret, until, withPeerTestbed } from '../support/peerTestbed.ts';

const Sockets = suite('web socket links: frames and closing');

const it = (sentence: string, body: (town: PeerTestbed) => Promise<void>): void =>
  void Sockets(sentence, withPeerTestbed(body));

/** Node 1, and a raw socket that has completed the handshake with it as node 2. */
async function aRawPeer(town: PeerTestbed) {
  const one = await town.node(1);
  const stranger = await town.stranger(addressOf(town, 1));
  await stranger.handshake(2, 1);
  return { one, stranger };
}

it('ends the connection on a text frame', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  stranger.webSocket.send('text');
  await until(() => one.closes.length > 0 && stranger.ended !== undefined, 'closed');
  assert.equal([one.frames, one.closes.length, one.closes[0]?.byThisSide, stranger.ended?.code], [[], 1, true, 1003]);
});

it('ends the connection on a malformed frame', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  stranger.socket.write(Buffer.from([0x83, 0x80, 0, 0, 0, 0])); // Opcode 3 is reserved.
  await until(() => one.closes.length > 0 && stranger.ended !== undefined, 'closed');
  assert.match(one.reason, /^bad frame: .*opcode 3/);
  assert.is(one.closes[0]?.byThisSide, true);
});

it('neither accepts nor offers compression', async (town) => {
  const one = await town.node(1);
  const { port } = addressOf(town, 1);
  const socket = await town.socket({ host, port });
  let said = '';
  socket.setEncoding('latin1').on('data', (text: string) => (said += text));
  socket.write(
    'GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n' +
      'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Extensions: permessage-deflate; client_max_window_bits\r\n\r\n',
  );
  await until(() => said.includes('\r\n\r\n'), 'an answer');
  assert.match(said, /^HTTP\/1.1 101 /);
  assert.not.match(said, /Extensions/i);

  const stranger = await town.stranger(addressOf(town, 1));
  await stranger.handshake(2, 1);
  stranger.socket.write(Buffer.from([0xc2, 0x81, 0, 0, 0, 0, 1])); // RSV1: compressed.
  await until(() => one.closes.length > 0 && stranger.ended !== undefined, 'closed');
  assert.match(one.reason, /^bad frame: .*RSV1/);
});

it('answers no pings, and is not held up by a flood of them', async (town) => {
  const one = await town.node(1);
  const stranger = await town.stranger(addressOf(town, 1));
  let pongs = 0;
  stranger.webSocket.on('pong', () => pongs++);
  await stranger.handshake(2, 1);
  stranger.socket.write(Buffer.concat(Array<Buffer>(50_000).fill(Buffer.from([0x89, 0x80, 0, 0, 0, 0]))));
  stranger.webSocket.send(Buffer.from('still here'));
  await until(() => one.frames.length === 1, 'the frame behind the flood');
  assert.is(one.connections[0]?.bufferedBytes, 0);
  one.connections[0]?.send(Buffer.from('heard'));
  await until(() => stranger.received.some((bytes) => String(bytes) === 'heard'), 'an answer behind no pongs');
  assert.equal([pongs, one.closes], [0, []]);
});

it('disconnects a caller that sends data before the challenge, or instead of an answer', async (town) => {
  const one = await town.node(1);
  const { port } = addressOf(town, 1);
  const upgrade =
    'GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n';
  const binary = (length: number): Buffer =>
    Buffer.concat([Buffer.from([0x82, 0x80 | length, 0, 0, 0, 0]), Buffer.alloc(length, 1)]);
  for (const early of [binary(100), Buffer.alloc(2_000, 0x82), Buffer.from([0x81, 0x81, 0, 0, 0, 0, 0x78])]) {
    const socket = await town.socket({ host, port });
    socket.resume().write(Buffer.concat([Buffer.from(upgrade), early]));
    await once(socket, 'close');
  }
  await until(() => one.links.counts.waiting === 0, 'turned out');
  assert.equal(one.connections, []);
});

it('keeps other peers while one with the right secret sends nonsense', async (town) => {
  const one = await town.node(1);
  const three = await town.node(3);
  three.dial(1);
  await until(() => one.connections.length === 1 && three.connections.length === 1, 'a peer');
  for (const nonsense of [
    [0x83, 0x80, 0, 0, 0, 0],
    [0x02, 0x81, 0, 0, 0, 0, 1, 0x00, 0x81, 0, 0, 0, 0, 1],
    [0x81, 0x81, 0, 0, 0, 0, 1],
  ]) {
    const stranger = await town.stranger(addressOf(town, 1));
    await stranger.handshake(2, 1);
    stranger.socket.write(Buffer.from(nonsense));
    await until(() => stranger.ended !== undefined, 'closed');
  }
  three.connections[0]?.send(Buffer.from('still here'));
  await until(() => one.frames.length === 1, 'a frame of the other peer');
  assert.is(three.closes.length, 0);
  assert.is(one.links.counts.connections, 1);
});

it('ends the connection on a fragmented frame, however small the fragments', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  const fragments = Buffer.concat([
    Buffer.from([0x02, 0x81, 0, 0, 0, 0, 1]),
    ...Array<Buffer>(100_000).fill(Buffer.from([0x00, 0x81, 0, 0, 0, 0, 1])),
  ]);
  stranger.socket.write(fragments);
  await until(() => one.closes.length > 0 && stranger.ended !== undefined, 'closed');
  assert.equal([one.frames.length, one.closes[0]?.byThisSide], [0, true]);
  assert.match(one.reason, /^bad frame: .*fragments/);
});

it('ends the connection on a frame above maxFrameBytes, and tells the sender', async (town) => {
  const { one, two, here } = await town.pair({ maxFrameBytes: 10_000 });
  here.send(Buffer.alloc(10_000));
  here.send(Buffer.alloc(10_001));
  await until(() => one.closes.length > 0 && two.closes.length > 0, 'closed');
  assert.equal([one.frames.length, one.closes.length, one.closes[0]?.byThisSide], [1, 1, true]);
  assert.equal(two.closes, [{ byThisSide: false, reason: 'the other side refused a frame as too long' }]);
});

it('sends the first frame of a turn at once, and those that follow it in one write', async (town) => {
  const { one, here } = await town.pair();
  const { _write, _writev } = Socket.prototype as Socket & { _writev: NonNullable<Socket['_writev']> };
  let writes = 0;
  Object.assign(Socket.prototype, {
    _write(this: Socket, ...call: Parameters<typeof _write>) {
      writes++;
      return _write.apply(this, call);
    },
    _writev(this: Socket, ...call: Parameters<typeof _writev>) {
      writes++;
      return _writev.apply(this, call);
    },
  });
  try {
    for (const frames of [64, 128]) {
      for (let n = 0; n < 64; n++) here.send(Buffer.alloc(100));
      await until(() => one.frames.length === frames, 'frames');
    }
  } finally {
    Object.assign(Socket.prototype, { _write, _writev });
  }
  assert.is(writes, 4);
});

// ------------------------------------------------------------------------------------------------------- closing

it('does not wait on close for a peer that has stopped reading', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  stranger.socket.pause();
  const connection = one.connections[0] as Connection;
  for (let n = 0; n < 32; n++) connection.send(Buffer.alloc(1_000_000));
  const started = performance.now();
  connection.close('replaced');
  await new Promise((resolve) => setImmediate(resolve));
  assert.is(one.closes.length, 1, 'reported at once');
  await one.links.stop();
  // The library's default close timeout is 30 s.
  assert.ok(performance.now() - started < 15_000, 'gone soon');
});

it('reports a close frame soon although the peer leaves its socket open', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  stranger.socket.pause();
  stranger.socket.write(Buffer.from([0x88, 0x85, 0, 0, 0, 0, 0x0f, 0xa0, ...Buffer.from('bye')])); // Code 4000.
  await until(() => one.closes.length > 0, 'closed');
  assert.equal(one.closes, [{ byThisSide: false, reason: 'bye' }]);
});

it('survives a reset in the middle of a frame', async (town) => {
  const { one, stranger } = await aRawPeer(town);
  stranger.socket.write(Buffer.from([0x82, 0xfe, 0x10, 0, 0, 0, 0, 0, 1, 2, 3]));
  for (let n = 0; n < 8; n++) one.connections[0]?.send(Buffer.alloc(1_000_000));
  stranger.socket.resetAndDestroy();
  await until(() => one.closes.length > 0, 'closed');
  assert.equal([one.closes.length, one.closes[0]?.byThisSide, one.frames], [1, false, []]);
  assert.match(one.reason, /ECONNRESET|EPIPE|connection lost/);
});

it('survives unauthenticated callers that reset at any moment', async (town) => {
  const one = await town.node(1);
  const headers = 'Host: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n';
  for (let n = 0; n < 60; n++) {
    const socket = await town.socket(addressOf(town, 1));
    const path = n % 2 ? '/peer' : '/other';
    const key = n % 3 ? 'Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n' : '';
    socket.write(`GET ${path} HTTP/1.1\r\n${headers}${key}\r\n`.slice(0, n % 5 ? undefined : 40));
    if (n % 4 === 0) await new Promise((resolve) => setImmediate(resolve));
    socket.resetAndDestroy();
  }
  await until(() => one.links.counts.waiting === 0, 'all gone');
  const two = await town.node(2);
  two.dial(1);
  await until(() => one.connections.length === 1, 'still serving');
});

it("does not catch a handler's exception, because it is a bug and not a network error", async (town) => {
  const { here, one } = await town.pair();
  const earlier = process.listeners('uncaughtException');
  process.removeAllListeners('uncaughtException');
  const uncaught: Error[] = [];
  process.on('uncaughtException', (error) => uncaught.push(error));
  one.frames.push = () => {
    throw new Error('InvariantViolation');
  };
  here.send(Buffer.from('x'));
  await until(() => uncaught.length > 0, 'uncaught');
  process.removeAllListeners('uncaughtException');
  for (const listener of earlier) process.on('uncaughtException', listener);
  assert.is(uncaught[0]?.message, 'InvariantViolation');
});

it('on stop, notifies its peers, drops waiting sockets, frees the port and stops dialling', async (town) => {
  const { one, two, here } = await town.pair({ handshakeTimeoutMs: 60_000 });
  const waiting = await town.socket(addressOf(town, 1));
  const { port } = addressOf(town, 1);
  await one.links.stop();
  await until(() => two.closes.length > 0, 'closed');
  assert.equal(
    [one.closes, two.closes],
    [[{ byThisSide: true, reason: 'the node is stopping' }], [{ byThisSide: false, reason: 'the node is stopping' }]],
  );
  await until(() => waiting.destroyed || waiting.readableEnded || waiting.resume().closed, 'dropped');
  here.send(Buffer.from('too late'));
  const again = await town.node(1, { port });
  two.dial(1);
  await until(() => again.connections.length === 1 && two.connections.length === 2, 'the port serves again');
  await two.links.stop();
  two.dial(1);
  await until(() => again.closes.length === 1, 'closed');
  assert.is(again.reason, 'the node is stopping', 'a dialler says so too');
  assert.is(two.connections.length, 2);
});

it('says what to do when its port is taken', async (town) => {
  await town.node(1);
  const { port } = addressOf(town, 1);
  const second = new WebSocketLinks({ self: 2, peers: town.addresses, host, port, secret });
  const error = await second.start().then(
    () => undefined,
    (cause: Error) => cause,
  );
  assert.is(
    error?.message,
    `cannot listen for peers on 127.0.0.1:${port}: another process is using this port; stop it, or choose another port for peers`,
  );
  await second.stop();
});

Sockets.run();
