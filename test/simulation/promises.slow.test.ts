import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { FailpointName } from '../../actors/ports.ts';
import { type Epoch, type NodeId, ownerOf } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { calm } from '../support/scenes.ts';
import { seeds } from '../support/seeds.ts';
import type { ClusterWatch } from '../support/simulatedCluster.ts';

/** Commits depend on promises, so a promise must hold despite crashes, slow disks and late frames (R1, R3, R12). */
const Promises = suite('promises');

const electionOf = ({ cluster }: Scenario, id: NodeId) => cluster.node(id).root.system.get('election').getSnapshot();
const ballotOf = (scenario: Scenario, id: NodeId): { readonly promised: Epoch } =>
  electionOf(scenario, id).context.ballot;
const holdsOffice = (scenario: Scenario, id: NodeId): boolean => typeof electionOf(scenario, id).value === 'object';

/** Node 3 leads and receives node 1's frames, but its own are blocked. Node 2 will win the next epoch with node 1's promise. */
function deposedUnknowingly(scenario: Scenario): void {
  const { cluster } = scenario;
  for (let i = 0; i < 5; i++) assert.is(scenario.written(1).kind, 'done');
  cluster.network.cut(2, 3);
  cluster.network.cut(3, 1, { oneWay: true });
}
/** Connects node 1 to node 3 instead of node 2. Node 3's appends must not commit with node 1's acknowledgement. */
function tempt(scenario: Scenario): void {
  const { cluster } = scenario;
  cluster.network.cut(1, 2);
  cluster.network.heal(1, 3);
  for (let i = 0; i < 3; i++) scenario.write(3, { timeoutMs: 60_000 });
  scenario.run(150);
}
/** Isolates node 3 and lets nodes 1 and 2 continue. Then heals the cluster and checks the result. */
function goOn(scenario: Scenario, what: string): void {
  const { cluster } = scenario;
  cluster.network.isolate(3);
  cluster.network.heal(1, 2);
  if (!cluster.isUp(1)) cluster.start(1);
  const isLed = (): boolean => cluster.leader === 1 || cluster.leader === 2;
  scenario.waitFor(isLed, 10_000, what);
  assert.is(scenario.written(1).kind, 'done', scenario.withLogLines(what));
  scenario.healAll();
  assert.is.not(cluster.settleLeader(undefined, 20_000), null, scenario.withLogLines(what));
  scenario.run(1000);
  assert.equal(scenario.verdict(), [], what);
}

Promises('survive a power cut: the old leader cannot commit with a voter that promised a newer epoch (R1)', () => {
  const moments: readonly (FailpointName | 'told')[] = ['told', 'promise.persisted', 'promise.written'];
  for (const moment of moments)
    for (const seed of seeds(2)) {
      const scenario = Scenario.up({ timing: calm, seed });
      const { cluster } = scenario;
      deposedUnknowingly(scenario);
      if (moment !== 'told') cluster.crashAtFailpoint(1, moment);
      const isDead = (): boolean => !cluster.isUp(1);
      const isWon = (): boolean => holdsOffice(scenario, 2);
      scenario.waitFor(moment === 'told' ? isWon : isDead, 450, moment);
      cluster.crash(1);
      cluster.start(1);
      tempt(scenario);
      goOn(scenario, `${moment}, seed ${seed}`);
    }
});

Promises('are not given for a PREPARE that arrives after its election is over (R3, R12)', () => {
  for (const seed of seeds(3)) {
    const spoken: { from: NodeId; what: string; epoch: Epoch }[] = [];
    const watch: ClusterWatch = { spoke: (from, _, what, epoch) => void spoken.push({ from, what, epoch }) };
    const scenario = Scenario.up({ timing: calm, seed, voters: [1, 2, 3, 4, 5], watch });
    const { cluster } = scenario;
    for (let i = 0; i < 5; i++) assert.is(scenario.written(1).kind, 'done');
    cluster.kill(5);
    const campaigns = (): boolean => electionOf(scenario, 4).value === 'candidate';
    scenario.waitFor(campaigns, 2000, 'node 4 does not campaign');
    // Node 4's PREPARE is delayed for over a second. Meanwhile node 3 is elected, in a lower epoch of the same round.
    for (const peer of [1, 2, 3]) cluster.network.strand(4, peer, 1300);
    assert.is(cluster.settleLeader(3, 1200), 3, scenario.withLogLines(`seed ${seed}`));
    const late = ballotOf(scenario, 4).promised;
    assert.ok(ownerOf(late) === 4 && late > ballotOf(scenario, 3).promised, 'it is the higher epoch');
    const at = scenario.now;
    scenario.writeAlways(20);
    scenario.run(2500);
    assert.equal(
      spoken.filter(({ from, what, epoch }) => from < 4 && what === 'promise' && epoch === late),
      [],
      scenario.withLogLines('a promise to a campaign that is over'),
    );
    // Node 4 has promised itself a higher epoch than the leader's, so the leader renews its epoch without stepping down.
    assert.equal([...new Set(scenario.leaders(at))], [3], scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.longestPauseMs(at) < 400, `${scenario.longestPauseMs(at)} ms without a write`);
    cluster.start(5);
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Promises('do not change when every old PREPARE is replayed (R1, R3)', () => {
  const recorded: { readonly id: NodeId; readonly event: { readonly type: string } }[] = [];
  const scenario = Scenario.up({
    timing: calm,
    watch: {
      event: (id, target, event) => {
        if (target === 'election' && event.type === 'prepare.received') recorded.push({ id, event });
      },
    },
  });
  const { cluster } = scenario;
  scenario.writeAlways(20);
  for (const victim of [3, 2, 3]) {
    scenario.run(500);
    if (cluster.isUp(victim)) cluster.kill(victim);
    scenario.run(1000);
    for (const id of cluster.voters) if (!cluster.isUp(id)) cluster.start(id);
  }
  scenario.run(2000);
  const at = scenario.now;
  const before = cluster.voters.map((id) => ballotOf(scenario, id).promised);
  assert.ok(recorded.length >= 4, `${recorded.length} were recorded`);
  for (const { id, event } of [...recorded]) cluster.node(id).root.system.get('election').send(event);
  scenario.run(1500);
  assert.equal(
    cluster.voters.map((id) => ballotOf(scenario, id).promised),
    before,
  );
  assert.equal(scenario.leaderships(at), []);
  assert.ok(scenario.longestPauseMs(at) < 100);
  assert.equal(scenario.verdict(), []);
});

Promises.run();
