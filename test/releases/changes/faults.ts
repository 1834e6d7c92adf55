/** Programs whose nodes fail, or run on poor machines. */
import * as assert from 'uvu/assert';
import { pause } from '../../support/waiting.ts';
import type { Program } from './change.ts';
import { gate, upTo } from './world.ts';

const hourMs = 3_600_000;

export const faults: readonly Program[] = [
  {
    lines: ['A leader with a wrong clock', 'a clock that drifted'],
    name: 'a test that sets all clocks ahead finds its delayed jobs due by those clocks',
    nodes: { count: 3, symptoms: { aheadMs: 2 * hourMs } },
    async run({ log }) {
      const queue = log.queue('ahead');
      queue.work(() => 'ok');
      const later = await queue.add(1, { at: new Date(Date.now() + 3 * hourMs) });
      assert.is(await (await queue.add(1, { at: new Date(Date.now() + hourMs) })).result(), 'ok');
      assert.is((await later.status()).state, 'delayed');
    },
  },
  {
    lines: [
      'A leader with a slow disk',
      'whose disk hung looked healthy',
      'Workers and producers stalled',
      'most disks took over a second',
      'whose reads hung',
    ],
    name: 'a cluster whose disks are all slow runs its jobs, and stays ready',
    nodes: { count: 3, symptoms: { writeMs: 300 } },
    async run({ log, cluster }) {
      // A message waits until the new cluster has agreed on its format. In 0.11.0, a job could fail meanwhile.
      await log.append('first');
      const queue = log.queue<number, number>('slow');
      queue.work(({ value }) => value);
      for (const n of upTo(12)) assert.is(await (await queue.add(n)).result(), n);
      for (const node of cluster.nodes) assert.is((await node.call('/health/ready')).status, 200);
    },
  },
  {
    lines: ['Each failover restarted all leases', 'Recurring pauses under full load', 'kept crashing or pausing'],
    name: 'a long job runs once through a failover, and the node that has crashed once leads again',
    nodes: { count: 3 },
    async run({ log, cluster }) {
      await cluster.leads(3);
      const queue = log.queue('long');
      const started = gate();
      let runs = 0;
      const handle = async (): Promise<number> => {
        runs++;
        started.open();
        return pause(12_000).then(() => runs);
      };
      queue.work(handle, { leaseMs: 8_000 });
      const job = await queue.add(1);
      await started.opened;
      await cluster.kill(3);
      await cluster.leader(1, 2);
      cluster.start(3);
      assert.is(await job.result(), 1);
      await cluster.leads(3);
    },
  },
  {
    lines: ['A single node with `MEMORY=1`'],
    name: 'a single node with a disk has its jobs after a crash',
    nodes: { count: 1 },
    async run({ log, cluster }) {
      const job = await log.queue('kept').add(1);
      await cluster.kill(1);
      cluster.start(1);
      assert.is((await job.status()).state, 'waiting');
    },
  },
];
