/** How peers connect and authenticate over WebSockets, and how unauthenticated callers are handled. */

import { once } from 'node:events';
import { request } from 'node:http';
import { connect, type Socket, type TcpNetConnectOpts } from 'node:net';
import tls from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { WebSocket } from 'ws';
import type { NodeId } from '../../protocol/epoch.ts';
import { decode, encode } from '../../protocol/formats/layouts.ts';
import {
  answerChallenge,
  answerLayout,
  challengeLayout,
  peerVersion,
  welcomeLayout,
} from '../../transport/handshake.ts';
import type { RefusedHandshake } from '../../transport/refusals.ts';
import { type PeerAddress, WebSocketLinks } from '../../transport/webSocketLinks.ts';
import { addressOf, host, nonce, type PeerTestbed, secret, until, withPeerTestbed } from '../support/peerTestbed.ts';

const Sockets = suite('web socket links');

const it = (sentence: string, body: (town: PeerTestbed) => Promise<void>): void =>
  void Sockets(sentence, withPeerTestbed(body));

// ----------------------------------------------------------------------------------------------------- handshakes

it('refuses a dialler with the wrong secret, and reports no connection', async (town) => {
  const one = await town.node(1);
  const two = await town.node(2, { secret: 'another' });
  two.dial(1);
  await until(() => two.closes.length > 0, 'closed');
  assert.equal(two.closes, [{ byThisSide: false, reason: 'refused: wrong cluster secret' }]);
  assert.equal([one.connections, one.closes, two.connections], [[], [], []]);
});

it('reports a wrong secret on both sides, rate-limited at the listener, until the secrets match', async (town) => {
  const heard: RefusedHandshake[] = [];
  const one = await town.node(1, { onRefused: (refused) => heard.push(refused) });
  const two = await town.node(2, { secret: 'another' });
  for (let dials = 1; dials <= 3; dials++) {
    two.dial(1);
    await until(() => two.closes.length === dials, 'closed');
  }
  assert.equal(heard, [{ address: host, claimed: 2, refusal: 'wrong cluster secret' }]);
  assert.equal([one.links.wrongSecretWith, two.links.wrongSecretWith], [[2], [1]]);
  await two.links.stop();
  const mended = await town.node(2);
  mended.dial(1);
  await until(() => one.connections.length + mended.connections.length === 2, 'open');
  assert.equal([one.links.wrongSecretWith, mended.links.wrongSecretWith], [[], []]);
});

it('does not fall for a listener that does not know the secret', async (town) => {
  await town.impostor((socket) => {
    socket.send(encode(challengeLayout, { version: peerVersion, listener: 1, nonce }));
    socket.on('message', () => socket.send(encode(welcomeLayout, { proof: Buffer.alloc(32) })));
  });
  const two = await town.node(2);
  two.dial(1);
  await until(() => two.closes.length > 0, 'closed');
  assert.equal([two.closes, two.connections], [[{ byThisSide: true, reason: 'wrong cluster secret' }], []]);
});

it("does not fall for its own proof reflected as the listener's", async (town) => {
  await town.impostor((socket) => {
    socket.send(encode(challengeLayout, { version: peerVersion, listener: 1, nonce }));
    socket.on('message', (bytes) => {
      const answer = decode(answerLayout, bytes as Buffer);
      if (answer !== 'malformed') socket.send(encode(welcomeLayout, answer));
    });
  });
  const two = await town.node(2);
  two.dial(1);
  await until(() => two.closes.length > 0, 'closed');
  assert.equal([two.reason, two.connections], ['wrong cluster secret', []]);
});

it('refuses a replayed handshake', async (town) => {
  const one = await town.node(1);
  const first = await town.stranger(addressOf(town, 1));
  const recorded = await first.handshake(2, 1);
  assert.is(one.connections.length, 1, 'it was good once');
  const second = await town.stranger(addressOf(town, 1));
  await second.challenge();
  second.webSocket.send(recorded);
  await until(() => second.ended !== undefined, 'refused');
  assert.equal([second.ended?.reason, one.connections.length], ['wrong cluster secret', 1]);
});

it('refuses its own id, a different version and garbage, each with a readable reason', async (town) => {
  const two = await town.node(2);
  const refusal = async (answerTo: (challenge: Buffer) => Buffer): Promise<string | undefined> => {
    const stranger = await town.stranger(addressOf(town, 2));
    stranger.webSocket.send(answerTo(await stranger.challenge()));
    await until(() => stranger.ended !== undefined, 'refused');
    return stranger.ended?.reason;
  };
  const as =
    (id: NodeId) =>
    (challenge: Buffer): Buffer => {
      const answered = answerChallenge({ id, secret, nonce }, 2, challenge);
      return answered.ok ? answered.answer : Buffer.alloc(0);
    };
  assert.is(await refusal(as(2)), 'two nodes have the id 2');
  assert.is(await refusal(() => Buffer.from('hello')), 'malformed answer');
  const newer = encode(answerLayout, { version: 7, dialler: 3, listener: 2, nonce, proof: Buffer.alloc(32) });
  assert.match((await refusal(() => newer)) ?? '', /version 7, this node speaks 6/);
  assert.equal(two.connections, []);
});

it('says so when another node answers at the address of a peer', async (town) => {
  await town.node(1);
  const three = await town.node(3);
  town.addresses.set(2, addressOf(town, 1));
  three.dial(2);
  await until(() => three.closes.length > 0, 'closed');
  assert.is(three.reason, "node 1 answers at the address of node 2: check the peers' addresses");
});

it('explains a failed dial: connection refused, invalid address, unknown peer, node not accepting', async (town) => {
  const two = await town.node(2);
  const reason = async (address: PeerAddress | undefined): Promise<string> => {
    if (address) town.addresses.set(1, address);
    else town.addresses.delete(1);
    two.closes.length = 0;
    two.dial(1);
    await until(() => two.closes.length > 0, 'closed');
    return two.reason;
  };
  assert.match(await reason({ host, port: 1 }), /ECONNREFUSED 127\.0\.0\.1:1/);
  assert.match(await reason({ host: 'localhost', port: 1 }), /ECONNREFUSED/);
  assert.match(await reason({ host: 'no host', port: 1 }), /no host:1\/peer is not a valid address/);
  assert.match(
    await reason(undefined),
    /^the address of node 1 is unknown: add it to PEERS, unless another member provides it/,
  );
  const deaf = new WebSocketLinks({ self: 1, peers: town.addresses, host, port: 0, secret });
  assert.is(await reason(await deaf.start()), 'refused: node 1 is not accepting connections');
  await deaf.stop();
});

it('gives each address of a peer enough time to connect across an ocean', async (town) => {
  const { connect: original } = tls;
  const asked: TcpNetConnectOpts[] = [];
  tls.connect = ((options: TcpNetConnectOpts) => {
    asked.push(options);
    return original(options);
  }) as typeof tls.connect;
  await town.node(1);
  const two = await town.node(2, { handshakeTimeoutMs: 2_000 });
  try {
    two.dial(1);
  } finally {
    tls.connect = original;
  }
  assert.equal(
    asked.map(({ autoSelectFamilyAttemptTimeout }) => autoSelectFamilyAttemptTimeout),
    [500],
  );
  await until(() => two.connections.length === 1, 'open');
});

it('cannot be constructed without a secret', async () => {
  assert.throws(
    () => new WebSocketLinks({ self: 1, peers: new Map(), host, port: 0, secret: '' }),
    /cluster secret is empty/,
  );
});

// ---------------------------------------------------------------------------------------- unauthenticated callers

it('answers plain HTTP with 426 at /peer and 404 elsewhere, and accepts upgrades only at /peer', async (town) => {
  await town.node(1);
  const { port } = addressOf(town, 1);
  const status = async (path: string, headers: Record<string, string> = {}): Promise<number | undefined> => {
    const outgoing = request({ host, port, path, headers });
    outgoing.end();
    const [response] = await once(outgoing, 'response');
    response.resume();
    return response.statusCode;
  };
  assert.equal([await status('/peer'), await status('/'), await status('/peer/x')], [426, 404, 404]);
  const upgrade = { connection: 'Upgrade', upgrade: 'websocket', 'sec-websocket-version': '13' };
  assert.is(await status('/other', { ...upgrade, 'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==' }), 404);
});

it('disconnects silent callers at the deadline, before and after the upgrade', async (town) => {
  const one = await town.node(1, { handshakeTimeoutMs: 1_000 });
  const started = performance.now();
  const plain = await town.socket(addressOf(town, 1));
  const slow = await town.socket(addressOf(town, 1));
  slow.write('GET /peer HTTP/1.1\r\nHost: x\r\n');
  const upgraded = await town.stranger(addressOf(town, 1));
  await Promise.all([once(plain.resume(), 'close'), once(slow.resume(), 'close')]);
  await until(() => upgraded.ended !== undefined, 'turned out');
  const tookMs = performance.now() - started;
  assert.ok(tookMs > 990, `${tookMs} ms`);
  assert.equal([one.links.counts.waiting, one.links.counts.expired], [0, 3]);
});

it('accepts only a few bytes before the handshake', async (town) => {
  const one = await town.node(1, { handshakeTimeoutMs: 60_000 });
  const stranger = await town.stranger(addressOf(town, 1));
  stranger.socket.write(Buffer.from([0x82, 0xff, 0, 0, 0, 0, 0, 0x7f, 0, 0, 0, 0, 0, 0])); // The header of an 8 MiB frame.
  stranger.socket.write(Buffer.alloc(2_000));
  await until(() => stranger.ended !== undefined, 'turned out');
  assert.equal(one.connections, []);
});

it('survives malformed frames in place of a handshake, on both sides', async (town) => {
  const malformed = Buffer.from([0x83, 0x80, 0, 0, 0, 0]); // Opcode 3 is reserved.
  const one = await town.node(1);
  const stranger = await town.stranger(addressOf(town, 1));
  stranger.socket.write(malformed);
  await until(() => stranger.ended !== undefined && one.links.counts.waiting === 0, 'turned out');
  const other = await town.stranger(addressOf(town, 1));
  other.webSocket.send('text');
  await until(() => other.ended !== undefined, 'refused');

  await town.impostor((socket) => (socket as WebSocket & { readonly _socket: Socket })._socket.write(malformed));
  const two = await town.node(2);
  two.dial(1);
  await until(() => two.closes.length > 0, 'closed');
  assert.equal([one.connections, two.connections, two.closes.length], [[], [], 1]);
  assert.match(two.reason, /Invalid WebSocket frame/);
});

it('lets peers in while silent connections flood the port', async (town) => {
  const bounds = { handshakeTimeoutMs: 60_000, maxPendingHandshakes: 24, maxPendingHandshakesPerAddress: 16 };
  const one = await town.node(1, bounds);
  const two = await town.node(2);
  const flood = Array.from({ length: 200 }, () =>
    connect({ host, port: addressOf(town, 1).port }).on('error', () => {}),
  );
  await until(() => one.links.counts.displaced === 184, 'a flood');
  assert.ok(one.links.counts.waiting <= 16);
  two.dial(1);
  await until(() => one.links.counts.displaced >= 185, 'the peer is the newest that waits');
  flood.push(
    ...Array.from({ length: 10 }, () => connect({ host, port: addressOf(town, 1).port }).on('error', () => {})),
  );
  await until(() => one.connections.length === 1 && two.connections.length === 1, 'the peer is in');
  flood.push(
    ...Array.from({ length: 100 }, () => connect({ host, port: addressOf(town, 1).port }).on('error', () => {})),
  );
  await until(() => one.links.counts.displaced >= 250, 'more flood');
  two.connections[0]?.send(Buffer.from('still here'));
  await until(() => one.frames.length === 1, 'a frame');
  assert.equal([one.closes, two.closes], [[], []]);
  for (const socket of flood) socket.destroy();
});

it('limits the connections per peer by closing the oldest', async (town) => {
  const one = await town.node(1, { maxConnectionsPerPeer: 2 });
  const two = await town.node(2);
  for (let n = 1; n <= 3; n++) {
    two.dial(1);
    await until(() => one.connections.length === n && two.connections.length === n, `connection ${n}`);
  }
  await until(() => one.closes.length === 1 && two.closes.length === 1, 'closed');
  assert.equal(two.reason, 'more than 2 connections with one peer');
  assert.equal([one.links.counts.connections, two.links.counts.connections], [2, 2]);
  two.connections[2]?.send(Buffer.from('newest'));
  await until(() => one.frames.length === 1, 'the newest lives');
});

Sockets.run();
