/** A stopped (SIGSTOP) follower must cost the other nodes only a bounded amount of memory. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { startLoad } from '../support/loadClient.ts';
import { longTimeouts, pause, printNote, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Follower = suite('a stopped follower');

Follower('costs the leader no memory, however much it misses', async () => {
  await withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const bytes = 60_000;
    const load = startLoad({ targets: cluster.targets.slice(2), connections: 16, bytes, keep: false, thinkMs: 0 });
    await load.progress(500);
    const memory = (): number => cluster.node(3).rssMib();
    const before = memory();
    const doneBefore = load.doneCount;
    cluster.pause(1);
    let most = before;
    for (let n = 0; n < 50; n++) {
      await pause(100);
      most = Math.max(most, memory());
    }
    const missedMb = ((load.doneCount - doneBefore) * bytes) / 1e6;
    cluster.resume(1);
    await load.stop();
    printNote(`it missed ${missedMb.toFixed(0)} MB; the leader's memory: ${before} MiB, then at most ${most}`);
    assert.ok(most - before < 80 + missedMb / 4, `${most - before} MiB more`);
    assert.equal(Object.keys(load.counts), ['done']);
    await untilTrue(
      'the follower to have all',
      async () => (await cluster.node(1).call(`/messages/${load.newestId}?timeout=1000`)).status === 200,
      60_000,
    );
  });
});

Follower.run();
