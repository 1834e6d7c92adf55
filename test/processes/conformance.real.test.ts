/** The protocol's own conformance suite and client library, against real nodes. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { DurableStream, IdempotentProducer } from '@durable-streams/client';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { longTimeouts, pause, type RealCluster, type RealNode } from '../support/realCluster.ts';
import { SharedCluster } from '../support/sharedCluster.ts';

const Protocol = suite('the Durable Streams protocol');
const shared = new SharedCluster(Protocol, {
  env: { ...longTimeouts, LONG_POLL_MS: '1000', ALLOWED_ORIGINS: 'https://example.com' },
});
const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));

const restartEveryMs = 5_000;

interface Report {
  readonly numPassedTests: number;
  readonly testResults: { assertionResults: { status: string; fullName: string; failureMessages: string[] }[] }[];
}

/** The suite skips six more tests, which are for subscriptions. Its default timeout of five seconds is too short for a busy machine. */
async function assertConforms({ folder }: RealCluster, port: number): Promise<void> {
  const [config, report] = [join(folder, 'vitest.config.mjs'), join(folder, 'report.json')];
  const test = { include: ['conformanceSuite.js'], exclude: [], testTimeout: 60_000 };
  writeFileSync(config, `export default ${JSON.stringify({ root: pathOf('.'), cacheDir: folder, test })}`);
  const args = [
    pathOf('../../../node_modules/vitest/vitest.mjs'),
    'run',
    '--config',
    config,
    '--reporter=json',
    `--outputFile=${report}`,
  ];
  const env = { ...process.env, STREAMS_URL: `http://127.0.0.1:${port}` };
  const output = await new Promise((done) =>
    execFile(process.execPath, args, { env }, (_, out, err) => done(out + err)),
  );
  const { numPassedTests, testResults }: Report = JSON.parse(readFileSync(report, 'utf8'));
  const failed = testResults
    .flatMap(({ assertionResults }) => assertionResults)
    .filter(({ status }) => status === 'failed');
  assert.equal(
    failed.map(({ fullName, failureMessages }) => `${fullName}: ${failureMessages[0]?.slice(0, 300)}`),
    [],
  );
  assert.is(numPassedTests, 332, `${output}`);
}

/** A load balancer that waits for `admit`, and then sends the request to the next of the nodes that `targets` returns. */
async function balancer(targets: () => readonly RealNode[], admit: (req: IncomingMessage) => Promise<void>) {
  let turn = 0;
  const open = new Map<RealNode, number>();
  const server = createServer(async (req, res) => {
    await admit(req);
    const node = targets()[turn++ % targets().length]!;
    const { method, url: path, headers } = req;
    const count = (change: number): void => void open.set(node, (open.get(node) ?? 0) + change);
    const forwarded = request({ host: '127.0.0.1', port: node.port, method, path, headers, agent: false }, (answer) => {
      answer.on('error', () => res.destroy()).pipe(res.writeHead(answer.statusCode ?? 502, answer.headers));
    });
    count(1);
    // A node may refuse a large body, and close the connection before it has read all of it. Its answer still counts.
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
  shared.use((cluster) => assertConforms(cluster, cluster.nodes[0]!.port)),
);

Protocol('all nodes in turn pass it while leadership moves', () =>
  shared.use(async (cluster) => {
    const preferred = cluster.nodes.at(-1)!;
    let targets = cluster.nodes;
    let [isOver, handovers, restartAt] = [false, 0, performance.now() + restartEveryMs];
    let restarting = Promise.resolve();
    // The suite expects streams to expire on time and in order, but a new leader starts every time to live again (R47). So the
    // leader stays while a stream is about to expire.
    const admit = async ({ headers }: IncomingMessage): Promise<void> => {
      if (!['1', '2'].includes(`${headers['stream-ttl']}`)) return;
      await restarting;
      restartAt = performance.now() + restartEveryMs;
    };
    const front = await balancer(() => targets, admit);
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
        if (performance.now() >= restartAt) restarting = restart();
        await Promise.all([restarting, pause(50)]);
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

Protocol("the protocol's idempotent producer loses and doubles nothing while leaders are killed", () =>
  shared.use(async (cluster) => {
    const [follower, , leader] = cluster.nodes as [RealNode, RealNode, RealNode];
    const url = `http://127.0.0.1:${follower.port}/v1/stream/produced`;
    const errors: Error[] = [];
    const stream = await DurableStream.create({ url, contentType: 'application/json' });
    const producer = new IdempotentProducer(stream, 'producer', { onError: (error) => errors.push(error) });
    let count = 0;
    // The producer sends five batches at a time. Keep it busy, but do not let its queue grow without bound on a slow machine.
    const writing = setInterval(() => {
      if (producer.inFlightCount < 50) producer.append(JSON.stringify(count++));
    }, 2);
    try {
      for (let kills = 0; kills < 3; kills++) {
        await pause(300);
        await leader.kill('SIGKILL');
        leader.start();
        await cluster.leads(leader.id);
      }
    } finally {
      clearInterval(writing);
    }
    await producer.flush();
    assert.equal(errors, []);
    assert.equal(
      (await leader.call('/v1/stream/produced')).json,
      Array.from({ length: count }, (_, i) => i),
    );
  }),
);

Protocol.run();
