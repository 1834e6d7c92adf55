/** Tests a node whose disk filled up before a trim, so that it has no space for the entry that announces the trim (R35). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { decodeSlot, slotBytes } from '../../protocol/formats/identityRecord.ts';
import { Scenario } from '../support/scenario.ts';
import { seeds, slow, someOf } from '../support/seeds.ts';

const Full = suite('a full disk that missed a trim');

const twenty = { contents: Array.from({ length: 20 }, () => Buffer.alloc(1000, 'x')) };

/** Fills several segments and then node 1's disk. The other nodes continue, beyond what is in flight to node 1. */
function aNodeBehind(): Scenario {
  const scenario = Scenario.up({ segmentBytes: 128 * 1024, tailBytes: 64 * 1024 });
  const { cluster } = scenario;
  for (let i = 0; i < 40; i++) scenario.written(2, twenty);
  scenario.run(20); // Let node 1 receive them all.
  cluster.disk(1).faults.freeBytes = 0;
  for (let i = 0; i < 20; i++) scenario.written(2, twenty);
  cluster.kill(1); // After the restart, it is sent only a few messages until it has written them.
  for (let i = 0; i < 20; i++) scenario.written(2, twenty);
  cluster.start(1);
  scenario.run(1000);
  const { diskFull, lastId, lastIndex } = cluster.node(1).facade.status();
  assert.ok(diskFull && lastId >= allThere && lastIndex < allGone, `${lastId}`);
  return scenario;
}

/** Two trim points. Node 1 has the first retained message with `allThere`, and no retained message with `allGone`. */
const allThere = 800;
const allGone = 1500;
const trim = (scenario: Scenario, firstId: number): void => {
  const answer = scenario.ordered(2, { first_id: firstId });
  assert.is(answer.kind, 'done', JSON.stringify(answer));
};
const restart = ({ cluster }: Scenario, id: NodeId, how: 'kill' | 'crash'): void => {
  cluster[how](id);
  cluster.start(id);
};

function assertIsBack(scenario: Scenario, firstId: number): void {
  const { cluster } = scenario;
  const [one, two] = [1, 2].map((id) => cluster.node(id).facade);
  const isBack = (): boolean =>
    one?.status().commitIndex === two?.status().commitIndex && one?.status().diskFull === false;
  scenario.waitFor(isBack, 10_000, 'node 1 has caught up');
  for (let i = 0; i < 3; i++) assert.is(scenario.written(1).kind, 'done');
  assert.is(one?.idsAfter(0).first, firstId);
  scenario.run(2000);
  assert.is(one?.status().diskFull, false);
  assert.equal(cluster.violations, []);
  assert.equal(cluster.failures, []);
}

const cases: readonly (readonly [string, number, (scenario: Scenario) => void])[] = [
  ['when it has the first retained message', allThere, () => {}],
  ['when it has no retained message and must reset its log', allGone, () => {}],
  ['in a new epoch, although it cannot persist the promise', allGone, (scenario) => restart(scenario, 3, 'kill')],
];
for (const [when, firstId, happens] of someOf(cases))
  Full(`frees space by itself ${when}`, () => {
    const scenario = aNodeBehind();
    happens(scenario);
    scenario.cluster.settleLeader(3);
    trim(scenario, firstId);
    assertIsBack(scenario, firstId);
  });

slow(Full)('frees space by itself despite a power cut at any step', () => {
  for (const step of seeds(9)) {
    const scenario = aNodeBehind();
    trim(scenario, allGone);
    scenario.cluster.runUntil(() => scenario.cluster.disk(1).isWriting('segment'));
    scenario.run(step / 3);
    restart(scenario, 1, 'crash');
    const disk = scenario.cluster.disk(1);
    const isWhole = disk.has('segment-0000000001');
    const slot = decodeSlot(disk.content('identity').subarray(0, slotBytes));
    assert.ok(
      isWhole || (typeof slot === 'object' && (slot.identity.format ?? 1) >= 3),
      'older releases refuse it (R41)',
    );
    assertIsBack(scenario, allGone);
  }
});

Full.run();
