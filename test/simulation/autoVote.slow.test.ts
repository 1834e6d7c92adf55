/** Tests automatic voting while clients write (R59). The random runs are in autoVoting.ts. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { sampled } from '../support/seeds.ts';

const AutoVote = sampled(suite('automatic voting'), 2);

const five = [1, 2, 3, 4, 5];

function aCluster(): Scenario {
  const membership = new Map([4, 5].map((id) => [id, five]));
  const scenario = Scenario.up({ autoVote: true, membership });
  scenario.run(500);
  scenario.writeAlways(200);
  scenario.run(500);
  return scenario;
}
function add({ cluster }: Scenario, id: NodeId): void {
  cluster.join(id);
  cluster.start(id);
}
function loseDisk({ cluster }: Scenario, id: NodeId): void {
  cluster.kill(id);
  cluster.wipe(id);
  cluster.start(id);
}
/** The nodes whose present disk has a committed vote. */
function votersOf({ cluster }: Scenario): readonly NodeId[] {
  const { deciding, diskOf } = cluster.invariants;
  return cluster.nodes.filter((id) => deciding.every((one) => one.isSettled && one.isNow(id, diskOf(id))));
}

AutoVote('every disk can be lost in turn', () => {
  const scenario = aCluster();
  for (const id of [3, 1, 2]) {
    loseDisk(scenario, id);
    scenario.run(6000);
    assert.equal(votersOf(scenario), [1, 2, 3], scenario.withLogLines(`node ${id} votes again`));
  }
  assert.equal(scenario.verdict(), []);
});

AutoVote('a cluster that has lost two of three disks stays down', () => {
  const scenario = aCluster();
  for (const id of [1, 2]) loseDisk(scenario, id);
  scenario.run(1000);
  const since = scenario.now;
  scenario.run(12_000);
  assert.equal(votersOf(scenario), [3]);
  assert.is(scenario.cluster.leader, null);
  assert.equal(scenario.done(since), []);
  assert.is(new Set(scenario.lines('cluster_joined').map(({ message }) => message)).size, 1);
  assert.equal(scenario.cluster.violations, []);
});

AutoVote('two new nodes get their votes together, and do not ask again when they are removed', () => {
  const scenario = aCluster();
  add(scenario, 4);
  scenario.run(11_000);
  assert.equal(votersOf(scenario), [1, 2, 3]);
  const refusals = scenario.lines('vote_refused').map(({ message }) => message);
  assert.is(refusals.filter((message) => message.includes('node 5 is not connected')).length, 1);
  add(scenario, 5);
  scenario.run(6000);
  assert.equal(votersOf(scenario), five);
  assert.is(scenario.ordered(1, { voters: [{ id: 1 }, { id: 2 }, { id: 3 }] }).kind, 'done');
  scenario.run(11_000);
  assert.equal(votersOf(scenario), [1, 2, 3]);
  assert.equal(scenario.verdict(five), []);
});

AutoVote('a node whose PEERS lack the newer voters replaces only its own disk', () => {
  const scenario = aCluster();
  for (const id of [4, 5]) add(scenario, id);
  scenario.run(6000);
  loseDisk(scenario, 1);
  scenario.run(6000);
  assert.equal(votersOf(scenario), five);
  assert.equal(scenario.verdict(five), []);
});

AutoVote('a removed disk stays out until an operator adds it, even if the log no longer has its removal', () => {
  const scenario = aCluster();
  const { cluster } = scenario;
  const setVoters = (ids: readonly NodeId[]): void =>
    assert.is(scenario.ordered(1, { voters: ids.map((id) => ({ id })) }).kind, 'done');
  const removed = (): NodeId[] => five.filter((id) => cluster.node(id).facade.status().wasRemoved);
  for (const id of [4, 5]) add(scenario, id);
  scenario.run(6000);
  cluster.kill(4);
  scenario.run(500); // Node 4 may have been the leader, and a new one must first hear from its followers.
  setVoters([1, 2, 3]);
  scenario.run(1000);
  cluster.kill(5);
  scenario.run(2000);
  assert.is(scenario.ordered(1, { first_id: cluster.node(1).facade.status().lastId }).kind, 'done');
  cluster.start(4, 5);
  scenario.run(7000);
  assert.equal(votersOf(scenario), [1, 2, 3]);
  assert.equal(removed(), [4, 5]);

  loseDisk(scenario, 4);
  scenario.run(6000);
  assert.equal(votersOf(scenario), [1, 2, 3], 'a new disk does not take a removed one with it');
  assert.ok(scenario.lines('vote_refused').some(({ message }) => message.includes('an operator has removed node 5')));
  loseDisk(scenario, 5);
  scenario.run(6000);
  assert.equal(votersOf(scenario), five);

  setVoters([1, 2, 3]);
  scenario.run(1000);
  setVoters(five);
  scenario.run(1000);
  assert.equal(removed(), []);
  assert.equal(scenario.verdict(five), []);
});

AutoVote.run();
