/** The leader gets SIGTERM under load. stop.slow.test.ts covers a follower. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { type LogLine, longTimeouts, printNote, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Stop = suite('SIGTERM under load');

const isHandover = ({ event, handover }: LogLine): boolean => event === 'election_started' && handover === true;
/** Leaves enough time for a leadership transfer even if a disk stalls for a second. */
const unhurried = { ...longTimeouts, HANDOVER_MS: '2500' };

/** Asserts that every write got a definite answer. A refused one is safe to retry. */
function assertAnswered(counts: Readonly<Record<string, number>>): void {
  for (const outcome of Object.keys(counts)) assert.match(outcome, /^(done$|not_done 503 )/);
}

Stop('makes the leader transfer leadership, drain, and exit with 0', async () => {
  await withRunningCluster({ env: unhurried }, async (cluster) => {
    const load = startLoad({ targets: cluster.targets, connections: 32 });
    await load.progress(400);
    const heirs = [1, 2].map((id) => cluster.node(id));
    const linesOf = (): LogLine[] => heirs.flatMap((node) => node.logLines());
    const campaignsBefore = linesOf().filter(isHandover).length;
    const stoppedAt = now();
    const { code, signal } = await cluster.kill(3, 'SIGTERM');
    const tookMs = now() - stoppedAt;
    await load.progress(200);
    const until = now();
    const operations = await load.stop();

    assert.is(signal, null);
    assert.is(code, 0);
    assert.equal(await cluster.faults(operations, 1, 2), []);
    assertAnswered(load.counts);
    const gap = longestGap(operations, stoppedAt - 50, until);
    printNote(
      `longest gap ${gap.ms.toFixed(0)} ms; exit after ${tookMs.toFixed(0)} ms; ${JSON.stringify(load.counts)}`,
    );
    assert.ok(gap.ms < 10_000, 'before clients see their time-outs');
    const events = cluster
      .node(3)
      .logLines()
      .map(({ event }) => event);
    assert.ok(events.includes('node_stopped'));
    await untilTrue(
      'one that took over, and did not find out',
      () => linesOf().filter(isHandover).length > campaignsBefore,
    );
  });
});

Stop.run();
