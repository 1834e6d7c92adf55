/** Peer traffic is encrypted despite a man in the middle, and across different releases and secrets. */
import { once } from 'node:events';
import { createServer as createTlsServer } from 'node:tls';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Connection } from '../../actors/ports.ts';
import { clientHelloIn, identified, identityOf, secretsIn, tlsFailureOf, tlsOptions } from '../../transport/peerTls.ts';
import type { RefusedHandshake } from '../../transport/refusals.ts';
import type { WebSocketLinksOptions } from '../../transport/webSocketLinks.ts';
import {
  addressOf,
  host,
  type Node,
  type PeerTestbed,
  secret,
  until,
  withPeerTestbed,
} from '../support/peerTestbed.ts';
import { RecordingProxy } from '../support/recordingProxy.ts';

const Tls = suite('TLS between peers');

const it = (sentence: string, body: (town: PeerTestbed) => Promise<void>): void =>
  void Tls(sentence, withPeerTestbed(body));

/** Node 2 dials node 1. Returns whether each side sees an encrypted connection, or the reason why the dial failed. */
async function meet(one: Node, two: Node): Promise<string | readonly (boolean | undefined)[]> {
  const [here, there] = [one.connections.length, two.connections.length];
  two.closes.length = 0;
  two.dial(1);
  await until(() => two.closes.length > 0 || two.connections.length > there, 'an end');
  if (two.closes.length > 0) return two.reason;
  await until(() => one.connections.length > here, 'open');
  return [one, two].map(({ connections }) => connections.at(-1)?.encrypted);
}

/** Sets up two nodes with a proxy between them. */
async function meetThrough(
  town: PeerTestbed,
  prepare: (proxy: RecordingProxy) => void,
  use: (proxy: RecordingProxy, nodes: readonly [Node, Node]) => Promise<void>,
): Promise<void> {
  const proxy = new RecordingProxy();
  try {
    const one = await town.node(1);
    town.addresses.set(1, await proxy.open(addressOf(town, 1)));
    prepare(proxy);
    await use(proxy, [one, await town.node(2)]);
  } finally {
    proxy.close();
  }
}

// ------------------------------------------------------------------------------------------------- man in the middle

it('reveals no frame and no secret to an eavesdropper', async (town) => {
  await meetThrough(
    town,
    () => {},
    async (proxy, [one, two]) => {
      assert.equal(await meet(one, two), [true, true]);
      const said = Buffer.from('what nobody else may read');
      for (const { connections } of [one, two]) (connections[0] as Connection).send(said);
      await until(() => one.frames.length + two.frames.length === 2, 'both frames');
      const { heard } = proxy;
      assert.ok(heard.length > 500);
      for (const text of [String(said), secret, '/peer', 'HTTP', 'dlog-speaks'])
        assert.not.ok(heard.includes(text), text);
    },
  );
});

/** Rejects TLS the way an older release does. */
const refuseTls = (chunk: Buffer, dialler: { end(text: string): unknown }): Buffer | null => {
  if (chunk[0] !== 0x16) return chunk;
  dialler.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n');
  return null;
};

it('cannot be downgraded by a man in the middle', async (town) => {
  await meetThrough(
    town,
    (proxy) => {
      proxy.up = refuseTls;
    },
    async (proxy, [one, two]) => {
      assert.is(await meet(one, two), 'node 1 supports TLS, but something between the nodes is blocking it');
      const mark = Buffer.from('dlog TLS');
      proxy.down = (chunk) => {
        const at = chunk.indexOf(mark);
        return at < 0 ? chunk : Buffer.concat([chunk.subarray(0, at), Buffer.alloc(8, 1), chunk.subarray(at + 8)]);
      };
      assert.is(await meet(one, two), 'refused: wrong cluster secret', 'what hides the mark breaks the proof');
      assert.equal([one.connections, two.connections], [[], []]);
    },
  );
});

it('refuses a TLS listener that does not know the secret', async (town) => {
  const impostor = createTlsServer({ ...tlsOptions, pskCallback: () => Buffer.alloc(32, 7) }).listen(0, host);
  impostor.on('tlsClientError', () => {});
  await once(impostor, 'listening');
  const { port } = impostor.address() as { readonly port: number };
  town.addresses.set(1, { host, port });
  const two = await town.node(2);
  two.dial(1);
  await until(() => two.closes.length > 0, 'closed');
  impostor.close();
  assert.equal([two.reason, two.connections], ['refused: wrong cluster secret', []]);
});

// --------------------------------------------------------------------------------------------------- other releases

it('falls back to plain if either node lacks TLS, unless TLS is required', async (town) => {
  const how = async (listener: WebSocketLinksOptions['tls'], dialler: WebSocketLinksOptions['tls']) =>
    meet(await town.node(1, { tls: listener }), await town.node(2, { tls: dialler }));
  assert.equal(await how('off', 'preferred'), [false, false]);
  assert.equal(await how('preferred', 'off'), [false, false]);
  assert.equal(await how('required', 'preferred'), [true, true]);
  assert.is(await how('off', 'required'), 'node 1 does not support TLS, but PEER_TLS=required is set here');
  assert.is(await how('required', 'off'), 'refused: node 1 only accepts TLS connections (PEER_TLS=required)');
});

// --------------------------------------------------------------------------------------------------- secret rotation

it('finds the shared secret when either side has two, and reports no refusal for the other one', async (town) => {
  const heard: RefusedHandshake[] = [];
  const onRefused = (refused: RefusedHandshake): void => void heard.push(refused);
  const [old, next] = ['the-old-secret', 'the-new-secret'];
  for (const tls of ['preferred', 'off'] as const) {
    for (const [here, there] of [
      [old, `${old} ${next}`],
      [next, `${old} ${next}`],
      [`${old} ${next}`, old],
      [`${old} ${next}`, next],
      [`${next} ${old}`, `${old} ${next}`],
    ] as const) {
      const one = await town.node(1, { secret: here, tls, onRefused });
      const two = await town.node(2, { secret: there, tls });
      assert.equal(await meet(one, two), [tls !== 'off', tls !== 'off'], `${here} and ${there}`);
      assert.equal(two.links.wrongSecretWith, []);
    }
    if (tls === 'preferred') assert.equal(heard, []);
  }
  const [one, two] = [await town.node(1, { secret: old, onRefused }), await town.node(2, { secret: `${next} x` })];
  assert.is(await meet(one, two), 'refused: wrong cluster secret');
  assert.equal(heard.at(-1), { address: host, claimed: 2, refusal: 'wrong cluster secret' });
});

// ------------------------------------------------------------------------------------------ unauthenticated callers

it('lets a partial ClientHello wait, and rejects an oversized one or one without a known key', async (town) => {
  const one = await town.node(1, { handshakeTimeoutMs: 60_000 });
  const say = async (...bytes: readonly number[]) => {
    const socket = await town.socket(addressOf(town, 1));
    const heard: Buffer[] = [];
    socket.on('data', (chunk: Buffer) => heard.push(chunk));
    socket.write(Buffer.from(bytes));
    return { heard, closed: once(socket, 'close') };
  };
  await say(0x16, 3, 1);
  await say(0x16, 3, 1, 1, 0, 1, 0);
  const cut = [await say(0x16, 3, 1, 0xff, 0xff), await say(0x16, 3, 1, 0, 3, 1, 2, 3)];
  for (const { heard, closed } of cut) {
    await closed;
    assert.equal(Buffer.concat(heard), Buffer.from([0x15, 3, 3, 0, 2, 2, 115]), 'an alert');
  }
  await until(() => one.links.counts.waiting === 2, 'the two halves wait');
  assert.equal(await meet(one, await town.node(2)), [true, true]);
  assert.is(one.links.counts.waiting, 2, 'a peer that is in waits no more');
});

it('disconnects a caller that replays a recording', async (town) => {
  const chunks: Buffer[] = [];
  await meetThrough(
    town,
    (proxy) => {
      proxy.up = (chunk) => chunks[chunks.push(chunk) - 1] as Buffer;
    },
    async (_, [one, two]) => {
      assert.equal(await meet(one, two), [true, true]);
      const socket = await town.socket(addressOf(town, 1));
      for (const chunk of chunks) socket.write(chunk);
      await once(socket.resume(), 'close');
      await until(() => one.links.counts.waiting === 0, 'turned out');
      assert.is(one.connections.length, 1);
    },
  );
});

// -------------------------------------------------------------------------------------------------------- decisions

Tls('identifies the caller, and its secret by a salted hash', () => {
  const [mine, other, foreign] = secretsIn('mine other foreign') as never as [never, never, never];
  const identity = identityOf(8003, [mine, other]);
  assert.not.equal(identity, identityOf(8003, [mine, other]));
  assert.ok(Buffer.byteLength(identity) < 128);
  const seen = (...known: readonly never[]): unknown => {
    const found = identified(identity, known);
    return [found?.id, found?.secret, found?.hasOther];
  };
  assert.equal(seen(mine), [8003, mine, false]);
  assert.equal(seen(foreign, mine), [8003, mine, false]);
  assert.equal(seen(other), [8003, undefined, true]);
  assert.equal(seen(foreign), [8003, undefined, false]);
  for (const text of ['', 'dlog 8003', identity.replace('8003', '0'), identity.replace('8003', '99999')])
    assert.is(identified(text, [mine]), null);
  assert.is(identified(identity.replace('8003', '8002'), [mine])?.secret, undefined, 'the hash covers the id');
});

Tls('reads a ClientHello only once it is complete', () => {
  const greeting = Buffer.concat([Buffer.from([0x16, 3, 1, 0, 5]), Buffer.from('hello'), Buffer.from('more')]);
  const read = Array.from(greeting, (_, length) => clientHelloIn(greeting.subarray(0, length)));
  assert.equal(read, [...Array<null>(10).fill(null), 'hello', 'hello', 'hello', 'hello'].slice(0, 14));
});

Tls('infers TLS support from the dial error, across several OpenSSL versions', () => {
  const failure = (code: string, message: string): unknown => tlsFailureOf(Object.assign(new Error(message), { code }));
  assert.is(
    failure('EPROTO', 'write EPROTO 80:error:0A00010B:SSL routines:ssl3_get_record:wrong version number'),
    'no TLS',
  );
  assert.is(failure('ERR_SSL_WRONG_VERSION_NUMBER', 'wrong version number'), 'no TLS');
  assert.is(failure('ERR_SSL_PACKET_LENGTH_TOO_LONG', 'packet length too long'), 'no TLS');
  assert.is(failure('EPROTO', 'SSL routines:ssl3_read_bytes:tlsv1 alert unknown psk identity'), 'other secret');
  assert.is(failure('ERR_SSL_TLSV1_ALERT_UNKNOWN_PSK_IDENTITY', ''), 'other secret');
  assert.is(failure('ECONNREFUSED', 'connect ECONNREFUSED'), null);
  assert.is(tlsFailureOf(undefined), null);
});

Tls.run();
