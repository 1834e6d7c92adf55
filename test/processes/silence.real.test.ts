/** A stopped (SIGSTOP) follower must cost the other nodes only a bounded amount of time and memory. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { isDone, longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { longTimeouts, pause, printNote, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Follower = suite('a stopped follower');

Follower('hardly slows the others down, and catches up', async () => {
  await withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.filter(({ id }) => id !== 1), connections: 32, thinkMs: 0 });
    await load.progress(1_000);
    const from = now();
    await load.progress(2_000); // With all three.
    const stoppedAt = now();
    cluster.pause(1);
    await load.progress(2_000); // With two.
    await untilTrue('it to be missed', () => now() - stoppedAt > 1_500);
    const resumedAt = now();
    cluster.resume(1);
    await cluster.ready(1);
    await load.progress(500);
    const operations = await load.stop();

    // Use the median, so that a one-second disk stall or another program does not skew the result.
    const medianMs = (begin: number, end: number): number => {
      const took = operations
        .filter((each) => isDone(each) && each.beganAt >= begin && each.endedAt < end)
        .map(({ beganAt, endedAt }) => endedAt - beganAt)
        .sort((one, other) => one - other);
      return took[Math.floor(took.length / 2)] ?? Number.POSITIVE_INFINITY;
    };
    const gap = longestGap(operations, stoppedAt, resumedAt);
    const [ofThree, ofTwo] = [medianMs(from, stoppedAt), medianMs(stoppedAt, resumedAt)];
    printNote(
      `a write takes ${ofThree.toFixed(1)} ms with three, ${ofTwo.toFixed(1)} ms with two; longest gap ${gap.ms.toFixed(0)} ms`,
    );
    assert.equal(await cluster.faults(operations), []);
    assert.ok(ofTwo < 4 * ofThree + 100, 'it goes on');
  });
});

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

Follower('causes no election when it resumes', async () => {
  await withRunningCluster({ env: longTimeouts }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets.slice(1), connections: 8 });
    await load.progress(200);
    const elections = async (): Promise<unknown> => (await cluster.node(3).metrics()).leader_elections;
    const before = await elections();
    cluster.pause(1);
    await pause(2_000);
    cluster.resume(1);
    await cluster.ready(1);
    await load.progress(200);
    assert.is(await elections(), before);
    assert.is((await cluster.leader()).id, 3);
    assert.equal(await cluster.faults(await load.stop()), []);
  });
});

Follower.run();
