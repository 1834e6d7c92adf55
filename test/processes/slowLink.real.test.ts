/**
 * A follower that missed megabytes of writes catches up over a slow link, while new writes continue.
 *
 * The backlog must not delay heartbeats for so long that a node suspects the leader.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LinkFault } from '../../scripts/wan/cable.ts';
import { longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { longTimeouts, printNote, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const SlowLink = suite('a follower that comes back over a slow link');

const missed = { writes: 600, bytes: 8_000 };
const connections = 16;

/** Node 1 misses the writes, then returns over links with this fault. With `everywhere`, the other link has it too. */
async function comesBack(link: LinkFault, everywhere: boolean): Promise<void> {
  await withRunningCluster({ cables: true, env: longTimeouts }, async (cluster) => {
    const elections = (...ids: readonly number[]): Promise<unknown[]> =>
      Promise.all(ids.map(async (id) => (await cluster.node(id).metrics()).leader_elections));
    await cluster.kill(1);
    const others = cluster.targets.slice(1);
    const backlog = startLoad({ targets: others, connections, bytes: missed.bytes, name: 'missed', thinkMs: 0 });
    await backlog.progress(missed.writes);
    const written = await backlog.stop();

    const before = await elections(2, 3);
    cluster.trouble(link, 1);
    if (everywhere) cluster.trouble(link, 2, 3);
    const load = startLoad({ targets: others, connections, name: 'live', thinkMs: 0 });
    await load.progress(connections);
    const [startedAt, doneBefore] = [now(), load.doneCount];
    cluster.start(1);
    await cluster.ready(1);
    const hasAll = async (): Promise<boolean> =>
      (await cluster.node(1).call(`/messages/${backlog.newestId}?timeout=1000`)).status === 200;
    await untilTrue('the follower to have what it missed', hasAll, 60_000);
    const [levelAt, doneMeanwhile] = [now(), load.doneCount - doneBefore];
    await load.progress(connections);
    const live = await load.stop();

    const gap = longestGap(live, startedAt, levelAt);
    printNote(
      `${((missed.writes * missed.bytes) / 1e6).toFixed(1)} MB in ${((levelAt - startedAt) / 1000).toFixed(1)} s; ` +
        `${doneMeanwhile} live writes meanwhile, longest gap ${gap.ms.toFixed(0)} ms`,
    );
    assert.equal(await elections(2, 3), before);
    assert.equal(await elections(1), [1], 'it has known one leader');
    assert.is((await cluster.leader()).id, 3);
    // This is more than was in flight, so the clients kept making progress.
    assert.ok(doneMeanwhile > 2 * connections, `${doneMeanwhile} live writes`);
    assert.equal(await cluster.faults([...written, ...live]), []);
  });
}

SlowLink('with low bandwidth catches up without an election, while writes continue', () =>
  comesBack({ delayMs: 10, bytesPerSecond: 600_000 }, false),
);

SlowLink('with intercontinental latency on all links catches up without an election, while writes continue', () =>
  comesBack({ delayMs: 75 }, true),
);

SlowLink.run();
