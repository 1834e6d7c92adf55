/** The protocol's own conformance suite: at a follower, and through a load balancer while leadership moves. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type RealNode, withRunningCluster } from '../support/realCluster.ts';
import { pause } from '../support/waiting.ts';
import { assertConforms, env } from './conformance.ts';

const Protocol = suite('the Durable Streams protocol');

const restartEveryMs = 5_000;

/** A load balancer that sends each request to the next of the nodes that `targets` returns. */
async function balancer(targets: () => readonly RealNode[]) {
  let turn = 0;
  const open = new Map<RealNode, number>();
  const server = createServer((req, res) => {
    const node = targets()[turn++ % targets().length]!;
    const { method, url: path, headers } = req;
    const count = (change: number): void => void open.set(node, (open.get(node) ?? 0) + change);
    const forwarded = request({ host: '127.0.0.1', port: node.port, method, path, headers, agent: false }, (answer) => {
      answer.on('error', () => res.destroy()).pipe(res.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    count(1);
    // A node may refuse a large body, and close the connection before it has read all of it. Its response still counts.
    req.pipe(forwarded.on('error', () => res.headersSent || res.destroy()));
    res.on('close', () => {
      count(-1);
      forwarded.destroy();
      req.unpipe().resume(); // The rest of a refused body would block the client's next request on this connection.
    });
  });
  // One of the suite's tests blocks its process for seconds, so it would not notice that an idle connection was closed meanwhile.
  server.keepAliveTimeout = 0;
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const close = (): void => void server.close().closeAllConnections();
  return { port: (server.address() as AddressInfo).port, isBusy: (node: RealNode) => (open.get(node) ?? 0) > 0, close };
}

Protocol('a follower passes the conformance suite', () =>
  withRunningCluster({ env }, (cluster) => assertConforms(cluster, cluster.node(1).port)),
);

Protocol('all nodes in turn pass the conformance suite while leadership moves', () =>
  withRunningCluster({ env }, async (cluster) => {
    const preferred = cluster.nodes.at(-1)!;
    let targets = cluster.nodes;
    let [isOver, handovers, restartAt] = [false, 0, performance.now() + restartEveryMs];
    const front = await balancer(() => targets);
    // A node that stops hands leadership over, and gets it back once it has returned.
    const restart = async (): Promise<void> => {
      targets = cluster.nodes.slice(0, -1);
      while (front.isBusy(preferred)) await pause(20);
      await preferred.kill('SIGTERM');
      preferred.start();
      await cluster.leads(preferred.id);
      targets = cluster.nodes;
      handovers += 2;
      restartAt = performance.now() + restartEveryMs;
    };
    const restarts = (async () => {
      while (!isOver) {
        if (performance.now() >= restartAt) await restart();
        await pause(50);
      }
    })();
    try {
      await assertConforms(cluster, front.port);
    } finally {
      isOver = true;
      await restarts;
      front.close();
    }
    assert.ok(handovers >= 4, `${handovers} handovers`);
  }),
);

Protocol.run();
