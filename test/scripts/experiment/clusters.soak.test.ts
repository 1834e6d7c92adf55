/** Experiments against clusters that respond unexpectedly, and the command itself. */
import { mkdtempSync, readFileSync } from 'node:fs';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Message } from '../../../command/localCluster/nodeClient.ts';
import { clusterAt, environmentOf, Unusable } from '../../../scripts/experiment/cluster.ts';
import { Load } from '../../../scripts/experiment/load.ts';
import type { PairSample, Summary } from '../../../scripts/experiment/results.ts';
import { freePort } from '../../../tools/harness/ports.ts';
import { run } from '../../support/clusterScript.ts';
import { withTestCluster } from '../../support/testCluster.ts';

const Clusters = suite('experiment clusters');

interface FakeNode {
  readonly url: string;
  readonly server: Server;
}
const bodyOf = async (request: IncomingMessage): Promise<string> => {
  let text = '';
  for await (const chunk of request) text += String(chunk);
  return text;
};

/** Options for a fake healthy node that acknowledges every write, but returns only the messages that `shows` accepts. */
interface Fake {
  readonly log?: Message[];
  readonly shows?: (each: Message) => boolean;
  /** The peer metrics that it returns for the nth request. */
  readonly peers?: (id: number, asked: number) => string;
}
async function fakeNode(id: number, { log = [], shows = () => true, peers = () => '' }: Fake) {
  let asked = 0;
  const server = createServer((request, response) => {
    const { pathname } = new URL(request.url ?? '', 'http://x');
    const json = (status: number, body: object): void => {
      response.writeHead(status, { 'Content-Type': 'application/json' }).end(JSON.stringify(body));
    };
    if (pathname === '/health') return json(200, { status: 'healthy', node_id: id, leader_id: 3 });
    if (pathname === '/metrics')
      return void response.end(`dlog_voters 3\ndlog_last_message_id ${log.length}\n${peers(id, ++asked)}`);
    if (pathname === '/messages') {
      const lines = log.filter(shows).map((each) => JSON.stringify({ ...each, lamport_timestamp: each.lamport }));
      return void response.end(lines.join('\n'));
    }
    if (pathname !== '/') return json(404, { error: 'Not found' });
    void bodyOf(request).then((text) => {
      const next = log.length + 1;
      const { message } = JSON.parse(text) as { message: unknown };
      log.push({ id: next, content: String(message), lamport: 10 * next, node: 1, seen: 0 });
      json(200, { id: next, lamport_timestamp: 10 * next, node_id: id, seen: 0 });
    });
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, server };
}

async function withNodes<T>(nodes: readonly FakeNode[], act: (urls: readonly string[]) => Promise<T>): Promise<T> {
  try {
    return await act(nodes.map(({ url }) => url));
  } finally {
    for (const { server } of nodes) {
      server.closeAllConnections();
      server.close();
    }
  }
}
const three = (more: Fake): Promise<FakeNode[]> => Promise.all([1, 2, 3].map((id) => fakeNode(id, more)));

async function whyNot(urls: readonly string[]): Promise<string> {
  const error = await clusterAt(urls, 'local').catch((error) => error);
  assert.instance(error, Unusable);
  return error.message;
}

Clusters('started by the experiment require no token, even if the environment sets one', () => {
  const env = { PATH: '/bin', API_TOKEN: 'secret', API_TOKEN_FOR: 'all', API_TOKEN_FILE: '/token' };
  assert.equal(environmentOf(env), { PATH: '/bin' });
});

const unusedUrl = async (): Promise<string> => `http://127.0.0.1:${await freePort()}`;

Clusters('are refused, listing every URL where no node answers', () =>
  withTestCluster({ nodes: 1 }, async ({ urls }) => {
    const unused = [await unusedUrl(), await unusedUrl()];
    const why = await whyNot([...urls, ...unused]);
    for (const url of unused) assert.match(why, `${url}: no node answers there`);
  }),
);

Clusters('are refused if they are too small, or a node is missing or listed twice', async () => {
  await withTestCluster({ nodes: 1 }, async ({ urls }) => {
    assert.match(await whyNot(urls), 'a cluster of 1: experiments need at least 3 nodes');
  });
  await withTestCluster({ nodes: 5 }, async (cluster) => {
    assert.match(await whyNot(cluster.urls.slice(0, 3)), 'the cluster has 5 nodes, and 3 are named');
    assert.match(await whyNot([...cluster.urls, cluster.node(1).url]), 'both are node 1');
  });
});

Clusters('that are gone for good do not keep a client from stopping', () =>
  withTestCluster({}, async (cluster) => {
    const gone = await clusterAt(cluster.urls, 'local');
    await cluster.close();
    // The clients' clock counts their attempts, so that a busy machine does not use up their patience.
    let attempts = 0;
    const options = { name: 'x', homes: [1, 2], moves: true, timeoutMs: 10_000, thinkMs: 0, onWrite: () => attempts++ };
    const writes = await new Load(gone, () => attempts, options).start().stop(12);
    assert.is(new Set(writes.map(({ node }) => node)).size, 3, 'they asked every node');
    assert.ok(writes.length > gone.nodes.length);
    assert.ok(writes.every(({ outcome }) => outcome !== 'acknowledged'));
    await gone.end();
  }),
);

const script = join(import.meta.dirname, '../../../scripts/experiment/main.ts');

async function experiment(...args: readonly string[]): Promise<{ code: number | null; output: string }> {
  const { ends, text } = run(script, args, {});
  return { code: await ends(), output: text() };
}

Clusters('without chaos are refused for experiments with faults', () =>
  withTestCluster({}, async ({ urls }) => {
    const out = mkdtempSync(join(tmpdir(), 'experiment-'));
    const { code, output } = await experiment('leader-failure', '--urls', urls.join(), '--out', out);
    assert.is(code, 2);
    assert.match(output, 'chaos is off, or this machine may not order it. Start the cluster with npm start -- --chaos');
  }),
);

Clusters('that refuse a fault end the experiment with exit code 2, although its clients are still writing', () => {
  const chaos = { supervised: true, active: () => [], onChange: () => () => {}, order: async () => 'not today' };
  return withTestCluster({ http: { kill: () => {}, chaos } }, async ({ urls }) => {
    const out = mkdtempSync(join(tmpdir(), 'experiment-'));
    const { code, output } = await experiment('partition', '--urls', urls.join(), '--out', out);
    assert.is(code, 2);
    assert.match(output, 'not today');
  });
});

Clusters('that lose an acknowledged message are detected: exit code 1, and the run is saved', async () => {
  const log: Message[] = [];
  await withNodes(await three({ log, shows: ({ id }) => id !== 7 }), async (urls) => {
    const out = mkdtempSync(join(tmpdir(), 'experiment-'));
    const list = urls.join();
    const few = ['--messages', '12', '--warm-up', '0'];
    const { code, output } = await experiment('concurrency', '--urls', list, ...few, '--out', out);
    assert.is(code, 1, output);
    assert.match(output, /ok +every message is acknowledged: 12 of 12/);
    assert.match(output, /FAILED +nothing acknowledged is lost, doubled or moved: 12 acknowledged: 1 lost/);
    const summary = JSON.parse(readFileSync(join(out, 'summary.json'), 'utf8')) as Summary;
    assert.is(summary.runs.local?.concurrency?.held, false);
  });
});

Clusters('are measured by individual pings and their variance, not by the smoothed round trip', async () => {
  // A new ping result appears on every second request. The nth ping takes 10 n ms.
  const peers = (id: number, asked: number): string =>
    [1, 2, 3]
      .filter((peer) => peer !== id)
      .map((peer) => {
        const ping = asked >> 1;
        const last = `dlog_peer_last_rtt_seconds{peer="${peer}"} ${ping / 100}`;
        return `dlog_peer_rtt_seconds{peer="${peer}"} 0.001\n${last}\ndlog_peer_pings_answered_total{peer="${peer}"} ${ping}\n`;
      })
      .join('');
  await withNodes(await three({ peers }), async (urls) => {
    const out = mkdtempSync(join(tmpdir(), 'experiment-'));
    const asked = ['--urls', urls.join(), '--samples', '4', '--every', '50', '--out', out];
    const { code, output } = await experiment('latency', ...asked);
    assert.is(code, 0, output);
    assert.match(output, /ok +every ordered pair is measured by pings of its own: 6 of 6 pairs have 4 pings/);
    const { runs } = JSON.parse(readFileSync(join(out, 'summary.json'), 'utf8')) as Summary;
    const file = join(out, runs.local?.latency?.file ?? '');
    const { samples } = JSON.parse(readFileSync(file, 'utf8')) as { samples: PairSample[] };
    for (const { source, target, ms } of runs.local?.latency?.figures.pairs ?? []) {
      const own = samples.filter((each) => each.source === source && each.target === target);
      const first = own[0]?.ping ?? 0;
      assert.equal(own.map(({ ping }) => ping), [0, 1, 2, 3].map((n) => first + n)); // biome-ignore format: one line
      assert.equal([ms.count, ms.min, ms.max, ms.average], [4, 10 * first, 10 * first + 30, 10 * first + 15]);
      assert.is(ms.stdev, 12.91);
    }
  });
});

Clusters('that are unreachable, and invalid arguments, give exit code 2', async () => {
  const unknown = await experiment('leadership');
  assert.is(unknown.code, 2);
  assert.match(unknown.output, 'EXPERIMENT: leadership; accepted: concurrency, ');
  const unused = [await unusedUrl(), await unusedUrl(), await unusedUrl()];
  const nobody = await experiment('latency', '--urls', unused.join());
  assert.is(nobody.code, 2);
  assert.match(nobody.output, 'no node answers there');
});

Clusters.run();
