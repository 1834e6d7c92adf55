/** Floods the ports of real nodes. The leader must not change, and existing connections must keep working. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { WebSocket } from 'ws';
import { answerChallenge } from '../../transport/handshake.ts';
import { Flood, underLoad } from '../support/flood.ts';
import { startLoad } from '../support/loadClient.ts';
import { longTimeouts, until, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const host = '127.0.0.1';
const clusterSecret = 'a-secret-of-this-test-run';

const Clients = suite('a flood of the client port');

Clients('beyond the connection limit does not affect peers, the log or established connections', async () => {
  const fewFiles = () => ['sh', '-c', 'ulimit -n 400; exec "$0" "$@"'];
  await withRunningCluster({ env: longTimeouts, under: fewFiles }, async (cluster) => {
    const asked = 'GET /leader HTTP/1.1\r\nHost: localhost\r\n\r\n';
    const sayings = [
      '',
      'GET /messages HTTP/1.1\r\nHost: local',
      'POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 99\r\n\r\nx',
      asked,
    ];
    const floodAll = async (flood: Flood): Promise<void> => {
      for (const node of cluster.nodes) {
        await flood.open(node.port, 600, (n) => sayings[n % sayings.length] ?? '');
        await untilTrue(`${node.id} to say so`, async () => {
          const health = await node.health();
          return health?.status === 200 && JSON.stringify(health.json).includes('FEW_CONNECTIONS_LEFT');
        });
      }
    };
    const large = startLoad({
      targets: cluster.targets,
      connections: 1,
      bytes: 1_000_000,
      name: 'large',
      thinkMs: 200,
    });
    await large.progress(1);
    const during = async (flood: Flood): Promise<void> => {
      await floodAll(flood);
      await large.progress(17); // Enough to make each log start a new segment during the flood.
    };
    await underLoad(cluster, during, large);
    // After the flood, new connections are accepted again.
    for (const node of cluster.nodes) {
      await untilTrue(`${node.id} to take connections`, async () => (await node.health())?.status === 200);
    }
  });
});

const Strangers = suite('a flood of the peer port');

Strangers('with silence, partial upgrades and noise leaves peers connected, and lets a restarted peer in', async () => {
  await withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const upgrade =
      'GET /peer HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n';
    const sayings = ['', upgrade.slice(0, 60), upgrade, `${upgrade}${'x'.repeat(500)}`, '\x16\x03\x01\x02\x00\x01'];
    await underLoad(cluster, async (flood) => {
      for (const { peerPort } of cluster.nodes)
        await flood.open(peerPort, 400, (n) => sayings[n % sayings.length] ?? '');
    });
    const again = new Flood();
    try {
      await cluster.kill(1);
      for (const { peerPort } of cluster.nodes.slice(1)) await again.open(peerPort, 300, () => upgrade);
      cluster.start(1);
      await cluster.ready(1);
    } finally {
      again.end();
    }
  });
});

/** Completes the handshake with node 1 as node `id`, using the real secret, then sends these frames. */
async function impersonate(port: number, id: number, frames: readonly Buffer[]): Promise<void> {
  const socket = new WebSocket(`ws://${host}:${port}/peer`);
  socket.on('error', () => {});
  let heard = 0;
  socket.on('message', (data) => {
    heard++;
    if (heard === 1) {
      const answered = answerChallenge({ id, secret: clusterSecret, nonce: Buffer.alloc(32, id) }, 1, data as Buffer);
      if (answered.ok) socket.send(answered.answer);
    } else for (const frame of frames) socket.send(frame);
  });
  await new Promise((resolve) => socket.on('close', resolve));
  assert.ok(heard >= 2, 'it was let in');
}

Strangers(
  'with garbage from an authenticated caller gets it disconnected each time, and the leader stays',
  async () => {
    await withRunningCluster({ env: longTimeouts }, async (cluster) => {
      const target = cluster.node(1);
      await underLoad(cluster, async () => {
        const nonsense = [
          Buffer.alloc(40, 7),
          Buffer.from([4, 0, 0, 0, 0]),
          Buffer.alloc(100_000, 0xff),
          Buffer.alloc(0),
        ];
        // Pose as follower 2, so that the leader's own connections are not affected.
        for (let n = 0; n < 20; n++) await impersonate(target.peerPort, 2, [nonsense[n % nonsense.length] as Buffer]);
      });
      await until('the true node 2 to be connected again', async () => {
        const text = (await target.call('/metrics', { headers: { Accept: 'text/plain' } })).body.toString();
        return /dlog_peer_up\{peer="2"\} 1/.test(text) ? true : undefined;
      });
      assert.is(
        target.logLines().some(({ event }) => event === 'crashed' || event === 'node_failed'),
        false,
      );
    });
  },
);

for (const each of [Clients, Strangers]) each.run();
