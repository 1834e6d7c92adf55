/** A queue with default settings runs at full speed for 20 minutes, in a log with a size limit. QUEUE_MINUTES sets another time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { bytesIn, residentMiB } from '../../tools/bench/engine/usage.ts';
import { urlsOf } from '../support/operator.ts';
import { longTimeouts, pause, printNote, productionDefaults, withRunningCluster } from '../support/realCluster.ts';
import { ok } from '../support/wholeReads.ts';

const Steady = suite('a queue at full speed');
const minutes = Number(process.env.QUEUE_MINUTES ?? 20);
const samples = 40;
const callers = 64;
const maxBacklog = 5_000;
const keepMiB = 256;
/** The finished jobs that a queue keeps by default. */
const keptJobs = 100_000;

Steady('levels off in streams, memory and disk, and loses no job', () =>
  withRunningCluster({ env: { ...productionDefaults, ...longTimeouts } }, async (cluster) => {
    const leader = cluster.node(3);
    const body = JSON.stringify({ keep: { bytes: keepMiB * 2 ** 20, seconds: 0 } });
    await ok(leader.call('/cluster', { method: 'PATCH', body }));
    const log = connect(urlsOf(cluster.nodes).reverse());
    const queue = log.queue<{ n: number; note: string }, number>('steady');
    const waiting = new Set<number>();
    const worker = queue.work(({ value }) => {
      waiting.delete(value.n);
      return value.n;
    });
    // Retention passes this job many times before it is due.
    const patient = await queue.add({ n: -1, note: '' }, { afterMs: minutes * 60_000 });
    let added = 0;
    let isOver = false;
    const add = async (): Promise<void> => {
      while (!isOver) {
        if (waiting.size >= maxBacklog) await pause(5);
        else {
          const n = added++;
          waiting.add(n);
          await queue.add({ n, note: '.'.repeat(80) }, n % 100 === 0 ? { sequence: `user${n % 100_000}` } : {});
        }
      }
    };
    const adding = Promise.all(Array.from({ length: callers }, add));
    const seen: { streams: number; memoryMiB: number; diskMiB: number }[] = [];
    try {
      for (let i = 1; i <= samples; i++) {
        await Promise.race([pause((minutes * 60_000) / samples), adding, worker.done]);
        const [folder] = await log.listStreams({ prefix: 'jobs/', delimiter: '/' });
        const streams = folder && 'folder' in folder ? folder.streams : 0;
        const memoryMiB = Math.round(Math.max(...cluster.nodes.map((node) => residentMiB(node.process?.pid ?? 0))));
        const diskMiB = Math.round((await bytesIn(leader.dataDir)) / 2 ** 20);
        seen.push({ streams, memoryMiB, diskMiB });
        printNote(
          `${i}/${samples}: ${added} jobs, ${streams} streams, ${memoryMiB} MiB of memory, ${diskMiB} MiB on disk`,
        );
      }
      isOver = true;
      await adding;
      assert.is(await patient.result({ timeoutMs: 60_000 }), -1);
      while ((await log.describeGroup('steady')).lag > 0) await pause(100);
      assert.equal([waiting.size, (await log.describeGroup('steady')).dead], [0, 0]);
    } finally {
      isOver = true;
      await Promise.allSettled([adding, log.close()]);
    }

    assert.ok(added > 5 * keptJobs, `${added} jobs are too few to show a steady state`);
    const peakOf = (name: keyof (typeof seen)[0], from: number, to: number): number =>
      Math.max(...seen.slice(from * samples, to * samples).map((sample) => sample[name]));
    assert.ok(peakOf('streams', 0, 1) < 1.5 * keptJobs, 'the cleanup has fallen behind');
    assert.ok(peakOf('diskMiB', 0, 1) < 2 * keepMiB, 'retention has fallen behind');
    assert.ok(peakOf('memoryMiB', 0.75, 1) < 1.15 * peakOf('memoryMiB', 0.25, 0.75), 'the memory keeps growing');
  }),
);

Steady.run();
