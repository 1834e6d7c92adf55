/** A stopped (SIGSTOP) leader goes silent without closing its connections. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { longestGap } from '../history/checkers.ts';
import { now, startLoad } from '../support/loadClient.ts';
import { startReading } from '../support/readers.ts';
import { type LogLine, printNote, type RealCluster, untilTrue, withRunningCluster } from '../support/realCluster.ts';

const Leader = suite('a silent leader');

/** Stops leader 3 for a while, as clients write and read at all nodes. */
async function silenced(cluster: RealCluster): Promise<void> {
  const load = startLoad({ targets: cluster.targets, connections: 24, patienceMs: 4_000, timeoutMs: 3_000 });
  await load.progress(200);
  const reading = startReading(cluster.nodes, load);
  const silentAt = now();
  cluster.pause(3);
  await cluster.leader(1, 2);
  await load.progress(200);
  await untilTrue('3 s of silence', () => now() - silentAt > 3_000);
  const linesBefore = cluster.node(3).logLines().length;
  cluster.resume(3);
  // It soon leads again, so check its log rather than /health.
  const follows = ({ event, leader }: LogLine): boolean => event === 'leader_elected' && leader !== 3;
  await untilTrue('the old leader to follow', () => cluster.node(3).logLines().slice(linesBefore).some(follows));
  const leaderAgain = await cluster.leader(1, 2, 3);
  await load.progress(200);
  const operations = await load.stop();
  const reads = await reading.stop();

  assert.equal(await cluster.faults([...operations, ...reads]), []);
  assert.is(await cluster.violations(), 0);
  const fromOld = reads.filter(({ node }) => node === 3).length;
  const gap = longestGap(operations, silentAt - 100, silentAt + 3_000);
  printNote(
    `longest gap ${gap.ms.toFixed(0)} ms; ${reads.length} reads, ${fromOld} of them by the old leader; now ${leaderAgain.id} leads`,
  );
  printNote(`${operations.length} writes: ${JSON.stringify(load.counts)}`);
  assert.ok(reads.length > 50);
}

Leader('is replaced; when it resumes, it steps down and serves no stale read', () => withRunningCluster({}, silenced));

Leader.run();
