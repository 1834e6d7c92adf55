/** What must hold while the benchmark's generator writes as fast as the nodes allow. Rates and latencies are not judged. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import type { EngineJob } from '../../tools/bench/engine/engine.ts';
import { LoadProcess } from '../../tools/bench/engine/load.ts';
import { allocatedIn } from '../../tools/bench/engine/usage.ts';
import { elections } from '../../tools/bench/systems/ours.ts';
import { urlsOf } from '../support/operator.ts';
import {
  longTimeouts,
  printNote,
  productionDefaults,
  type RealCluster,
  type RealNode,
  until,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';
import { ok } from '../support/wholeReads.ts';

const UnderLoad = suite('a cluster under load');

/** These tests need a stable leader. */
const env = { ...productionDefaults, ...longTimeouts };
const patienceMs = 300_000;
const batches = { clients: 4, window: 4, batch: 256, bytes: 1024 };

/** Starts a load at the node that leads at first. `way` names one of the write paths in tools/bench/systems/ours.ts. */
const startLoad = (cluster: RealCluster, way: string, job: Omit<EngineJob, 'at'>): Promise<LoadProcess> =>
  LoadProcess.start('ours', way, { ...job, patienceMs, at: [{ host: '127.0.0.1', port: cluster.node(3).port }] });

async function writeAll(cluster: RealCluster, way: string, job: Omit<EngineJob, 'at'>): Promise<void> {
  const load = await startLoad(cluster, way, job);
  await load.finished().finally(() => load.end());
}

/** Returns 0 while the node does not respond. */
async function fetchLastId(node: RealNode): Promise<number> {
  const answer = await node.call('/metrics', { headers: { Accept: 'text/plain' } }).catch(() => undefined);
  return Number(/^dlog_last_message_id (\d+)$/m.exec(String(answer?.body))?.[1] ?? 0);
}

UnderLoad('holds no election while eight sessions each have 4,096 keyed messages in flight', () =>
  withRunningCluster({ env: productionDefaults }, async (cluster) => {
    const before = await elections(cluster);
    await writeAll(cluster, 'session', { clients: 8, window: 4_096, batch: 1, bytes: 100, messages: 1_000_000 });
    assert.is(await elections(cluster), before);
  }),
);

UnderLoad('lets a follower and a learner catch up in bounded memory, and the learner resumes after a kill', () =>
  withRunningCluster({ env }, async (cluster) => {
    const messages = 256_000;
    await cluster.kill(1, 'SIGTERM');
    await writeAll(cluster, 'socket', { ...batches, messages });
    const load = await startLoad(cluster, 'http', { clients: 16, window: 1, batch: 1, bytes: 100, rate: 1_000 });
    const waitForId = (node: RealNode, id: number): Promise<number> => {
      const look = async (): Promise<number | undefined> => {
        for (const each of cluster.nodes) assert.ok(each.rssMib() <= 400, `node ${each.id} has ${each.rssMib()} MiB`);
        const lastId = await fetchLastId(node);
        return lastId >= id ? lastId : undefined;
      };
      return until(`node ${node.id} to have message ${id}`, look, patienceMs, 100);
    };
    try {
      cluster.start(1);
      await waitForId(cluster.node(1), await fetchLastId(cluster.node(3)));

      const learner = await cluster.join(4);
      learner.start();
      const before = await waitForId(learner, messages / 2);
      await learner.kill();
      learner.start();
      const after = await waitForId(learner, 1);
      // The commit index on disk lags a little behind the one that the node last reported.
      assert.ok(after >= before - 5_000, `the learner was killed at message ${before}, and resumed at ${after}`);
      await waitForId(learner, messages);
      assert.ok((await load.look()).acknowledged > 0);
    } finally {
      await load.end();
    }
  }),
);

UnderLoad('delivers no message of a group twice when its leader is killed', () =>
  withRunningCluster({ env }, async (cluster) => {
    const streams = Array.from({ length: 100 }, (_, i) => `jobs/${i}`);
    const log = connect(urlsOf(cluster.nodes));
    const delivered = new Map(streams.map((stream) => [stream, [] as number[]]));
    const hasDelivered = (count: number): boolean => delivered.values().every(({ length }) => length >= count);
    // If a claim's response is lost with the leader, its stream waits until the lease runs out. A short lease bounds that wait.
    const options = { streams: 'jobs/*', concurrency: 8, leaseMs: 3_000, backoffMs: 0 };
    const values = Array.from({ length: 100 }, (_, value) => value);
    try {
      const workers = log.consume<number>('jobs', options, async ({ stream, value }) => {
        delivered.get(stream)!.push(value);
      });
      for (const value of values) {
        await log.appendAll(streams.map((stream) => ({ stream, values: [value] })));
        // The writer stays at most ten messages ahead, so that the workers are busy when the leader dies.
        await untilTrue('the workers to catch up', () => hasDelivered(value - 10));
        if (value === values.length / 2) await (await cluster.leader()).kill();
      }
      await untilTrue('all messages to be delivered', () => hasDelivered(values.length));
      const leader = await cluster.leader();
      await untilTrue('all acknowledgements', async () => (await leader.call('/v1/groups/jobs')).json.lag === 0);
      await workers.stop();
    } finally {
      await log.close({ timeoutMs: 1_000 });
    }
    for (const [stream, found] of delivered) assert.equal(found, values, stream);
  }),
);

UnderLoad(
  'keeps disks and memory level under a retention limit, and still reads the first message from the archive',
  async () => {
    const keptBytes = 270e6;
    // Room for the segments that are preallocated, and for what is written between two trims.
    const spareBytes = 300e6;
    const rounds = 10;
    const messagesPerRound = 512 * batches.batch;
    using bucket = mkdtempDisposableSync(join(tmpdir(), 'dlog-bucket-'));
    await withRunningCluster({ env: { ...env, ARCHIVE_URL: pathToFileURL(bucket.path).href } }, async (cluster) => {
      const leader = await cluster.leader();
      const firstId = Number((await ok(leader.post('the first message'))).json.id);
      const body = JSON.stringify({ keep: { bytes: keptBytes, seconds: 0 } });
      await ok(leader.call('/cluster', { method: 'PATCH', body }));

      const memoryMib: number[] = [];
      for (let round = 1; round <= rounds; round++) {
        await writeAll(cluster, 'socket', { ...batches, messages: messagesPerRound });
        memoryMib.push(Math.max(...cluster.nodes.map((node) => node.rssMib())));
        const diskBytes = Math.max(...(await Promise.all(cluster.nodes.map(({ dataDir }) => allocatedIn(dataDir)))));
        printNote(`round ${round}: ${Math.round(diskBytes / 1e6)} MB of disk, ${memoryMib.at(-1)} MiB of memory`);
        assert.ok(diskBytes <= keptBytes + spareBytes, `a node uses ${diskBytes} bytes of disk in round ${round}`);
      }
      // Nothing is trimmed in the first round, so the second is the baseline.
      assert.ok(memoryMib.at(-1)! - memoryMib[1]! <= 64, `memory grew: ${memoryMib.join(', ')} MiB`);

      for (const node of cluster.nodes) {
        assert.ok(Number((await ok(node.call('/cluster'))).json.first_id) > firstId, `node ${node.id} has not trimmed`);
        assert.is((await ok(node.call(`/messages/${firstId}`))).json.content, 'the first message');
      }
    });
  },
);

UnderLoad.run();
