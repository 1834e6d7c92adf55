/** A million messages: memory use, the time to reopen the store, and that an earlier idempotency key is still known. */
import { request } from 'node:http';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import {
  printNote,
  productionDefaults,
  type RealCluster,
  type RealNode,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';

const Million = suite('a million messages');

const wanted = Number(process.env.MILLION ?? 1_000_000);
const batchSize = 5_000;
const writers = 4;

const textOf = (n: number): string => `message-${n}-`.padEnd(100, 'x');

/** Writes the messages through all nodes, one batch per request, and calls `look` after each batch. */
async function fill(cluster: RealCluster, look: (done: number) => void): Promise<void> {
  let next = 0;
  let done = 0;
  const writer = async (node: RealNode): Promise<void> => {
    while (next < wanted) {
      const from = next;
      const to = Math.min(wanted, from + batchSize);
      next = to;
      let body = '';
      for (let n = from; n < to; n++) body += `{"message":"${textOf(n)}"}\n`;
      const headers = { 'Content-Type': 'application/x-ndjson', 'Idempotency-Key': `batch-${from}` };
      for (;;) {
        const { status, json } = await node.call('/messages', { body, headers, withinMs: 60_000 });
        if (status === 200) {
          assert.is(json.count, to - from);
          break;
        }
        assert.is(status, 503, JSON.stringify(json));
      }
      done += to - from;
      look(done);
    }
  };
  await Promise.all(Array.from({ length: writers }, (_, i) => writer(cluster.node((i % 3) + 1))));
}

/** Streams the whole log, counts the messages, and checks that ids and Lamport times increase. */
function scan(node: RealNode): Promise<{ count: number; bytes: number; wrong: string | undefined }> {
  return new Promise((resolve, reject) => {
    const asked = request(
      {
        host: '127.0.0.1',
        port: node.port,
        path: '/messages',
        headers: { Accept: 'application/x-ndjson' },
        agent: false,
      },
      (response) => {
        let rest = '';
        let count = 0;
        let bytes = 0;
        let lamport = 0;
        let wrong: string | undefined;
        response.setEncoding('latin1');
        response.on('data', (text: string) => {
          bytes += text.length;
          const lines = (rest + text).split('\n');
          rest = lines.pop() ?? '';
          for (const line of lines) {
            count++;
            const [, id, time] = /^\{"id":(\d+),.*"lamport_timestamp":(\d+),/.exec(line) ?? [];
            if (Number(id) !== count || !(Number(time) > lamport)) wrong ??= line;
            lamport = Number(time);
          }
        });
        response.on('error', reject);
        response.on('end', () => resolve({ count, bytes, wrong }));
      },
    );
    asked.on('error', reject);
    asked.end();
  });
}

const early = { message: 'before all others', key: 'early' };

/** Retries the message that was written before the million. It must be deduplicated. */
async function repeatEarly({ nodes }: RealCluster): Promise<void> {
  for (const node of nodes) {
    const { status, json } = await node.post(early.message, { key: early.key, timeoutMs: 30_000 });
    assert.equal([status, json.id], [200, 1], `${node.id}: ${JSON.stringify(json)}`);
  }
}

Million('are written with flat memory use, are all stored, and are there after a restart', async () => {
  await withRunningCluster({ env: productionDefaults }, async (cluster) => {
    await repeatEarly(cluster);
    const memory = (): number[] => cluster.nodes.map((node) => node.rssMib());
    const most = [0, 0, 0];
    const marks: string[] = [`0: ${memory().join(', ')}`];
    let atFirst = memory();
    const beganAt = performance.now();
    await fill(cluster, (done) => {
      const found = memory();
      for (const [i, mib] of found.entries()) most[i] = Math.max(most[i] ?? 0, mib);
      if (done % (wanted / 10) === 0) marks.push(`${done}: ${found.join(', ')}`);
      if (done <= wanted / 5) atFirst = found;
    });
    const seconds = (performance.now() - beganAt) / 1000;
    const late = memory();
    await repeatEarly(cluster);
    printNote(`memory in MiB by messages written: ${marks.join(' | ')}; at most ${most.join(', ')}`);
    printNote(`${wanted} messages of 100 bytes in ${seconds.toFixed(1)} s: ${(wanted / seconds).toFixed(0)}/s`);
    for (const [i, mib] of late.entries()) {
      assert.ok(mib - (atFirst[i] ?? 0) < 150, `node ${i + 1} grew from ${atFirst[i]} to ${mib} MiB`);
    }

    for (const node of cluster.nodes) {
      const { code } = await node.kill('SIGTERM');
      // The node either stops cleanly or logs that it stopped late.
      if (code !== 0) assert.is(node.logLines().at(-1)?.event, 'stop_late', node.process?.stderr);
    }
    // Start one node alone, to time its own recovery without two others competing for the machine.
    cluster.start(1);
    const startedAt = performance.now();
    for (;;) {
      const live = await cluster
        .node(1)
        .call('/health/live')
        .catch(() => undefined);
      if (live?.status === 200) break;
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
    const openMs = performance.now() - startedAt;
    cluster.start(2, 3);
    const readyMs = await cluster.ready();
    printNote(
      `one node serves its log ${openMs.toFixed(0)} ms after its start; then all ready after ${readyMs.toFixed(0)} ms`,
    );
    await repeatEarly(cluster);

    for (const node of cluster.nodes) {
      // A follower is healthy while it is still catching up, but it is not ready.
      await untilTrue(`${node.id} to be ready`, async () => (await node.call('/health/ready')).status === 200, 60_000);
      const before = node.rssMib();
      const scannedAt = performance.now();
      const { count, bytes, wrong } = await scan(node);
      const ms = performance.now() - scannedAt;
      assert.is(wrong, undefined);
      assert.is(count, wanted + 1);
      printNote(
        `${node.id} streamed ${(bytes / 1e6).toFixed(0)} MB in ${(ms / 1000).toFixed(1)} s; ${before} MiB before, ${node.rssMib()} after`,
      );
    }
    assert.is(await cluster.violations(), 0);
  });
});

Million.run();
