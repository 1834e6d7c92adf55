/** A new client adds a million jobs without awaiting any. FLOOD_JOBS sets another number. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { residentMiB } from '../../tools/bench/engine/usage.ts';
import { urlsOf } from '../support/operator.ts';
import { printNote, productionDefaults, withRunningCluster } from '../support/realCluster.ts';

const Flood = suite('a flood of adds');
const count = Number(process.env.FLOOD_JOBS ?? 1_000_000);
const maxNodeMiB = 1_024;

Flood("adds every job, and neither costs an election nor starves the client's workers", () =>
  withRunningCluster({ env: productionDefaults }, async (cluster) => {
    const countElections = (): number =>
      cluster.nodes.flatMap((node) => node.logLines()).filter(({ event }) => event === 'election_started').length;
    const elections = countElections();
    const log = connect(urlsOf(cluster.nodes));
    try {
      const queue = log.queue<number, void>('flood');
      let added = 0;
      let addedAtRun = Infinity;
      const adding = Array.from({ length: count }, (_, n) => queue.add(n).then(() => void added++));
      const worker = queue.work(({ value }) => {
        if (value === 100) addedAtRun = added;
      });
      await Promise.all(adding);
      await worker.stop();
      const nodeMiB = cluster.nodes.map((node) => Math.round(residentMiB(node.process?.pid ?? 0)));
      printNote(`nodes: ${nodeMiB.join(', ')} MiB; client: ${Math.round(process.memoryUsage().rss / 2 ** 20)} MiB`);
      assert.ok(addedAtRun < count, 'the worker had to wait for all adds');
      const { waiting, running, done } = await queue.counts();
      assert.is(waiting + running + done, count);
      assert.is(countElections(), elections);
      for (const mib of nodeMiB) assert.ok(mib < maxNodeMiB, `a node has ${mib} MiB`);
    } finally {
      await log.close();
    }
  }),
);

Flood.run();
