/** The parked jobs in the compacted folder of format 10 go through a rescue (R42, R155). None of them may repeat a stored step. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../client/node.ts';
import { withInProcessCluster } from '../support/inProcessCluster.ts';
import { hearsAll, succeeds, urlsOf } from '../support/operator.ts';
import type { RealCluster, RealNode } from '../support/realCluster.ts';
import { untilTrue } from '../support/waiting.ts';
import { finishesFormat10, Travel, tripsOf } from './applicationOfFormat10.ts';
import { damage, rescue } from './damage.ts';
import { folderOf, unpackFolder } from './folders.ts';
import { readRecording, resetClock, setClockAfter, withSavedArchive } from './opening.ts';
import { dueAfterMs, parts } from './recording.ts';

const Rescue = suite('a rescue of jobs with steps');
Rescue.after.each(resetClock);

/** Gives the saved folder to node 1, at a time when its sleeping jobs are due. */
function withSavedFolder(nodes: number, use: (cluster: RealCluster) => Promise<void>): Promise<void> {
  setClockAfter(readRecording(10), 1.75 * dueAfterMs);
  return withInProcessCluster({ nodes }, (cluster) => {
    unpackFolder(join(folderOf(10), '1'), withSavedArchive(cluster, 10).dataDir);
    return use(cluster);
  });
}

const damages = [
  {
    what: 'cancels each job that has lost steps, and lets the others finish',
    stream: 'jobs/indexed-trips/steps/asleep',
    states: { asleep: 'cancelled', awaiting: 'cancelled', retrying: 'cancelled', parent: 'cancelled' },
    runs: [],
  },
  {
    what: 'tells the parent of a child that has lost steps',
    stream: 'jobs/indexed-legs/steps/only',
    states: { asleep: 'done', undone: 'done', retrying: 'done', caller: 'dead', parent: 'cancelled' },
    runs: ['asleep confirm', 'retrying charge', 'retrying confirm', 'undone confirm'],
  },
];

for (const { what, stream, states, runs } of damages)
  Rescue(`from a damaged folder ${what}`, () =>
    withSavedFolder(1, async (cluster) => {
      const node = cluster.node(1);
      damage(node, stream);
      assert.match(await rescue(cluster, node), `${stream} loses`);
      const log = connect(urlsOf([node]));
      try {
        const travel = new Travel(log, 'indexed', 'after');
        travel.workOnTrips();
        travel.workOnLegs();
        await Promise.all(['trimmed', 'open'].map((name) => finishesFormat10(log, name)));
        for (const [id, state] of Object.entries(states)) {
          const status = () => tripsOf(log, 'indexed').job(id).status();
          await untilTrue(`${id} to be ${state}`, async () => (await status()).state === state).catch(async () =>
            assert.equal(await status(), { state }, id),
          );
        }
        assert.equal(travel.runs.sort(), runs);
      } finally {
        await log.close({ timeoutMs: 0 });
      }
    }),
  );

Rescue('at a node that has copied the compacted log lets all of them finish', () =>
  withSavedFolder(3, async (cluster) => {
    const [first, second, third] = cluster.nodes as [RealNode, RealNode, RealNode];
    cluster.start();
    await cluster.ready(1);
    await hearsAll(first);
    await succeeds(cluster.nodes, ['voters', '1,2,3', '--yes']);
    await cluster.ready();
    for (const node of cluster.nodes) await node.kill();
    for (const { dataDir } of [first, third]) rmSync(dataDir, { recursive: true });

    await rescue(cluster, second);
    const log = connect(urlsOf([second]));
    await Promise.all(parts.map((name) => finishesFormat10(log, name))).finally(() => log.close({ timeoutMs: 0 }));
  }),
);

Rescue.run();
