/** Three nodes with default settings hold what waits at little cost, and free what has finished. */
import { readdirSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Log } from '../../client/node.ts';
import { stepQueue } from '../../client/steps/index.ts';
import { allocatedIn } from '../../tools/bench/engine/usage.ts';
import { urlsOf } from '../support/operator.ts';
import {
  pause,
  printNote,
  productionDefaults,
  type RealNode,
  untilTrue,
  withRunningCluster,
} from '../support/realCluster.ts';

const Scale = suite('at scale');
const dayMs = 86_400_000;
const times = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

const withLog = (env: NodeJS.ProcessEnv, use: (log: Log, nodes: readonly RealNode[]) => Promise<void>) =>
  withRunningCluster({ env: { ...productionDefaults, ...env } }, async ({ nodes }) => {
    await using log = connect(urlsOf(nodes));
    await use(log, nodes);
  });

/** Sums the samples of a node's metrics whose lines match. */
async function metric(node: RealNode, pattern: RegExp): Promise<number> {
  const { body } = await node.call('/metrics', { headers: { Accept: 'text/plain' } });
  const lines = `${body}`.split('\n').filter((line) => pattern.test(line));
  assert.not.equal(lines, [], `no metric matches ${pattern}`);
  return lines.reduce((sum, line) => sum + Number(line.split(' ').at(-1)), 0);
}

const collectsOnSignal = { NODE_OPTIONS: "--expose-gc --import=data:text/javascript,process.on('SIGUSR2',()=>gc())" };

/** A node's heap and buffers. Buffers are freed some time after a collection, so this is the lowest of three readings. */
async function bytesIn(node: RealNode): Promise<number> {
  const readings: number[] = [];
  for (const _ of times(3)) {
    process.kill(node.process!.pid!, 'SIGUSR2');
    await pause(1_000);
    readings.push(await metric(node, /^dlog_(heap_used|external_memory)_bytes /));
  }
  return Math.min(...readings);
}

Scale('100,000 parked jobs take no lease, no run and no write, and at most 1,000 bytes each', () =>
  withLog(collectsOnSignal, async (log, nodes) => {
    const count = 100_000;
    const leader = nodes.at(-1)!;
    const queue = stepQueue<number, boolean, { approved: null }>(log, 'approvals');
    let runs = 0;
    queue.work(
      async ({ waitFor }) => {
        runs++;
        return (await waitFor('approval', ['approved'], { afterMs: dayMs })) !== undefined;
      },
      { concurrency: 100 },
    );
    let added = 0;
    const park = async (prefix: string): Promise<void> => {
      await queue.addAll(times(count), (n) => ({ id: `${prefix}${n}` }));
      added += count;
      await untilTrue(`${added} jobs to park`, async () => (await queue.counts()).parked === added, 900_000);
    };
    const workSoFar = async () => ({ runs, writes: await metric(leader, /^dlog_stream_writes_total.*"written"/) });

    // The first jobs also fill the nodes' caches, whose size is fixed.
    await park('first-');
    const before = await Promise.all(nodes.map(bytesIn));
    await park('');
    const bytesEach = (await Promise.all(nodes.map(bytesIn))).map((after, i) => (after - before[i]!) / count);
    printNote(`bytes for each job: ${bytesEach.map(Math.round).join(', ')}`);
    assert.ok(Math.max(...bytesEach) <= 1_000);

    const work = await workSoFar();
    await pause(30_000);
    assert.equal(await workSoFar(), work);
    assert.is(await metric(leader, /^dlog_group_leases\{/), 0);

    await queue.send('0', 'approved', null);
    assert.is(await queue.job('0').result({ timeoutMs: 60_000 }), true);
  }),
);

Scale('of a million timers, the 100,000 that are due together fire once each, and none early', () =>
  withLog({}, async (log) => {
    const setAll = async (prefix: string, streams: number, at: Date): Promise<void> => {
      for (const i of times(streams)) {
        const timers = Object.fromEntries(times(1_000).map((n) => [`t${n}`, { at, value: 1_000 * i + n }]));
        await log.appendAll([{ stream: `${prefix}/${i}`, timers }]);
      }
    };
    await setAll('pending', 900, new Date(Date.now() + dayMs));
    const at = new Date(Date.now() + 60_000);
    await setAll('due', 100, at);

    let count = 0;
    for await (const _ of log.stream('due/*').follow({ signal: AbortSignal.timeout(600_000) })) {
      assert.ok(Date.now() >= at.getTime(), 'a timer fired early');
      if (++count === 100_000) break;
    }
    const fired = await Array.fromAsync(log.stream<number>('due/*').read(), ({ value }) => value);
    assert.equal([fired.length, new Set(fired).size], [100_000, 100_000]);
    assert.equal(await Array.fromAsync(log.stream('pending/*').read()), []);
  }),
);

Scale('two million jobs of 1 KB pass through folders of 320 MiB, which then shrink to 64 MiB and under 50 files', () =>
  withLog({}, async (log, nodes) => {
    const jobs = 2_000_000;
    const values = times(100).map(() => 'x'.repeat(1_000));
    const folderMiB = async (): Promise<number> =>
      Math.max(...(await Promise.all(nodes.map(({ dataDir }) => allocatedIn(dataDir))))) / 2 ** 20;
    const queue = log.queue<string, void>('jobs', { keepFinished: { seconds: 0 } });
    let added = 0;
    let done = 0;
    let peakMiB = 0;
    queue.work(() => {}, { concurrency: 500, onDone: () => done++ });
    const produce = async (): Promise<void> => {
      while (added < jobs) {
        if (added - done >= 2_000) await pause(2);
        else {
          added += values.length;
          await queue.addAll(values);
        }
      }
    };
    const watch = async (): Promise<void> => {
      for (; added < jobs; await pause(250)) peakMiB = Math.max(peakMiB, await folderMiB());
    };
    await Promise.all([watch(), ...times(4).map(produce)]);
    printNote(`the largest folder had ${Math.round(peakMiB)} MiB`);
    assert.ok(peakMiB <= 320);

    await untilTrue('the last jobs', () => done === jobs, 120_000);
    await untilTrue('the folders to shrink', async () => (await folderMiB()) <= 64, 180_000);
    for (const { dataDir } of nodes) assert.ok(readdirSync(dataDir, { recursive: true }).length < 50);
  }),
);

Scale.run();
