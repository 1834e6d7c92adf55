/** A node is started on an older copy of its own folder, such as a disk snapshot (R25a). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees } from '../support/scenes.ts';
import { seeds } from '../support/seeds.ts';

const Copies = suite('an older copy of a folder');

/** What happens to node 1 after its snapshot, while node 2 is still there to see it. */
const laterLives: Readonly<Record<string, (scenario: Scenario) => void>> = {
  'has restarted since': (scenario) => {
    scenario.cluster.kill(1);
    scenario.cluster.start(1);
    scenario.run(3_000);
  },
  'has only gone on writing': (scenario) => {
    for (let i = 0; i < 10; i++) {
      scenario.written(3);
      scenario.run(2_000);
    }
  },
};

function restore({ cluster }: Scenario, id: NodeId, snapshot: NodeId): void {
  cluster.kill(id);
  cluster.wipe(id);
  cluster.disk(id).copyFrom(cluster.disk(snapshot));
}

for (const [name, live] of Object.entries(laterLives))
  Copies(`cannot help a lagging node to lose a write, if the original ${name}`, () => {
    for (const seed of seeds(5)) {
      const scenario = Scenario.up({ seed });
      const { cluster } = scenario;
      scenario.written(3);
      scenario.run(500);
      const snapshot = cluster.copy(1);
      live(scenario);
      cluster.kill(2);
      assert.is(scenario.written(3).kind, 'done'); // Only nodes 1 and 3 have this write.
      cluster.kill(3);
      restore(scenario, 1, snapshot);
      // Starts that meet no peer raise the copy's boot number past the one that node 2 knows.
      for (let i = 0; i < 5; i++) {
        cluster.start(1);
        scenario.run(20_000);
        cluster.kill(1);
      }

      cluster.start(1, 2);
      scenario.run(5_000);
      const [failure, ...more] = cluster.failures.splice(0);
      assert.equal([failure?.node, more], [1, []], scenario.withLogLines(`seed ${seed}`));
      assert.match(failure?.reason ?? '', /OLDER_COPY/);
      cluster.start(1);
      scenario.run(5_000);
      assert.is(
        cluster.node(2).facade.status().leaderId,
        null,
        scenario.withLogLines(`seed ${seed}: a second history`),
      );

      cluster.start(3);
      scenario.waitFor(() => cluster.node(1).facade.status().identityTrouble === null, 20_000, 'it never heals');
      assertAgrees(scenario, `seed ${seed}`);
    }
  });

Copies('is not blamed again by a peer that was down until it had healed', () => {
  for (const seed of seeds(5)) {
    const scenario = Scenario.up({ seed, voters: [1, 2, 3, 4, 5] });
    const { cluster } = scenario;
    const snapshot = cluster.copy(1);
    for (let i = 0; i < 4; i++) laterLives['has restarted since']?.(scenario);
    cluster.kill(2);
    restore(scenario, 1, snapshot);
    cluster.start(1);
    scenario.run(2_000);
    assert.is(cluster.failures.splice(0).length, 1);
    cluster.start(1);
    scenario.run(5_000);
    cluster.kill(1);
    cluster.start(1, 2);
    scenario.run(5_000);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Copies.run();
