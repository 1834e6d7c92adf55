/** Tests duplicate nodes: a copy of a running node's data directory is started on another machine. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, busy, three } from '../support/scenes.ts';
import { sampled, seeds } from '../support/seeds.ts';

const Doubles = sampled(suite('duplicate nodes'), 2);

const doublesOf = (scenario: Scenario, id: NodeId): readonly unknown[] =>
  scenario.cluster.node(id).facade.status().doubles;

for (const doubled of [3, 2])
  Doubles(`node ${doubled}: the original keeps its place, the duplicate cannot vote, and all nodes report it`, () => {
    const spoken: string[] = [];
    const scenario: Scenario = busy({
      watch: { spoke: (id, to, what) => void (id > 1000 && spoken.push(`${what} to ${to}`)) },
    });
    const { cluster } = scenario;
    const copy = cluster.copy(doubled);
    const at = scenario.now;
    cluster.start(copy);
    scenario.run(5000);
    const isAboutBoth = ({ message, node }: { readonly message: string; readonly node: NodeId }): boolean =>
      node < 1000 && message.startsWith(`peer ${doubled}`);
    assert.equal(scenario.lines('peer_disconnected', at).filter(isAboutBoth), [], 'no connection of the first ended');
    assert.equal(scenario.leaderships(at), []);
    assert.ok(scenario.longestPauseMs(at) < 200, `${scenario.longestPauseMs(at)} ms without a write`);
    assert.equal(spoken, []);
    const double = { node: doubled, first: `host ${doubled}`, second: `host ${copy}` };
    for (const id of [...three, copy])
      assert.equal(doublesOf(scenario, id), [double], scenario.withLogLines(`node ${id}`));
    assert.is(cluster.node(copy).facade.status().identityTrouble, 'TWO_PROCESSES');
    assert.is(cluster.node(doubled).facade.status().identityTrouble, null);

    cluster.kill(copy);
    scenario.run(20_000);
    for (const id of three) assert.equal(doublesOf(scenario, id), []);
    assertAgrees(scenario, 'the second one has ended');
  });

/** A folder that another process has overtaken is an older copy. Its node stops once, and catches up after its restart. */
function returnsAsOlderCopy(scenario: Scenario, id: NodeId): void {
  const { cluster } = scenario;
  cluster.start(id);
  scenario.waitFor(() => !cluster.isUp(id), 5000, `node ${id} does not stop`);
  assert.match(cluster.failures.pop()?.reason ?? '', /OLDER_COPY/);
  cluster.start(id);
}

Doubles('a node that joined later also learns of the duplicate', () => {
  const scenario = busy();
  const { cluster } = scenario;
  cluster.join(4);
  cluster.start(4);
  scenario.run(1000);
  const copy = cluster.copy(2);
  cluster.start(copy);
  scenario.run(3000);
  assert.equal(doublesOf(scenario, 4), [{ node: 2, first: 'host 2', second: `host ${copy}` }]);
});

Doubles('the second one also disconnects from a voter that is not among its PEERS', () => {
  const scenario = busy();
  const { cluster } = scenario;
  cluster.join(4);
  cluster.start(4);
  scenario.run(1000);
  assert.is(scenario.ordered(3, { voters: [{ id: 2 }, { id: 3 }, { id: 4 }] }).kind, 'done');
  scenario.run(1000);
  const copy = cluster.copy(2);
  const linkTo4 = (): string | undefined =>
    cluster
      .node(copy)
      .facade.status()
      .peers.find(({ id }) => id === 4)?.link;
  cluster.network.cut(2, 4);
  for (const id of [1, 3]) cluster.network.cut(copy, id);
  cluster.start(copy);
  assert.ok(
    cluster.runUntil(() => linkTo4() === 'up', 30_000),
    'the copy connects to node 4',
  );
  cluster.network.heal(copy, 1);
  assert.ok(cluster.runUntil(() => cluster.node(copy).facade.status().identityTrouble === 'TWO_PROCESSES', 30_000));
  scenario.run(1000);
  assert.is.not(linkTo4(), 'up');
});

Doubles('a node that restarts elsewhere is not a duplicate, even if its crash went unnoticed', () => {
  for (const downMs of [50, 500, 3000]) {
    const scenario = busy();
    const { cluster } = scenario;
    cluster.crash(3, { silent: true });
    const moved = cluster.copy(3);
    scenario.run(downMs);
    cluster.start(moved);
    const isIn = (): boolean =>
      [1, 2].every((id) =>
        cluster
          .node(id)
          .facade.status()
          .peers.some((p) => p.id === 3 && p.up),
      );
    // It must be accepted about a second after the old process fell silent, at the latest.
    scenario.waitFor(isIn, Math.max(300, 1500 - downMs), `down for ${downMs} ms`);
    assert.equal(scenario.lines('two_processes'), []);
    assert.is(cluster.node(moved).facade.status().identityTrouble, null);
  }
});

Doubles('the duplicate stays out while the original is down, and replaces it only after a restart', () => {
  for (const seed of seeds(5)) {
    const scenario = busy({ seed });
    const { cluster } = scenario;
    const copy = cluster.copy(3);
    const troubleIn = (id: NodeId): string | null => cluster.node(id).facade.status().identityTrouble;
    cluster.start(copy);
    scenario.run(2000);
    cluster.kill(3);
    scenario.run(3000);
    assert.is(troubleIn(copy), 'TWO_PROCESSES');
    // Peers that have restarted and forgotten the duplicate must not mistake it for the original either.
    for (const id of [1, 2]) {
      cluster.kill(id);
      cluster.start(id);
      scenario.run(2000);
    }
    cluster.start(3);
    assert.is(cluster.settleLeader(3), 3, scenario.withLogLines(`seed ${seed}: the first one is not taken again`));
    assert.equal([troubleIn(3), troubleIn(copy)], [null, 'TWO_PROCESSES']);

    cluster.kill(3);
    cluster.kill(copy);
    cluster.start(copy);
    const hasVoice = (): boolean => troubleIn(copy) === null && cluster.node(copy).facade.status().leaderId === 3;
    // Node 3 has now failed twice, so it cools down for 30 s first (R100).
    scenario.waitFor(hasVoice, 50_000, `seed ${seed}: it never leads`);
    cluster.kill(copy);
    returnsAsOlderCopy(scenario, 3);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Doubles('the duplicate cannot help to lose entries that the original acknowledged, even after a restart', () => {
  for (const seed of seeds(5)) {
    const scenario = busy({ seed });
    const { cluster } = scenario;
    cluster.kill(2);
    const copy = cluster.copy(3);
    cluster.start(copy);
    scenario.run(2000); // Nodes 1 and 3 keep committing.
    cluster.kill(1);
    cluster.kill(3);
    cluster.kill(copy);
    cluster.start(2, copy);
    scenario.run(5000);
    assert.is(cluster.node(2).facade.status().leaderId, null, scenario.withLogLines(`seed ${seed}: a second history`));
    cluster.start(1);
    assert.is.not(cluster.settleLeader(undefined, 20_000), null, scenario.withLogLines(`seed ${seed}: no leader`));
    scenario.run(1000);
    cluster.kill(copy);
    returnsAsOlderCopy(scenario, 3);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Doubles('a node that is restored from a snapshot does not take an old write for a new one', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.written(1);
  scenario.run(500);
  // Node 2 will be the leader, and has not met the boot that follows. So nobody can tell node 1 that it is an older copy.
  cluster.kill(2);
  const snapshot = cluster.copy(1);
  const idAfterStart = (): number | string => {
    cluster.start(1);
    cluster.runUntil(() => cluster.node(1).facade.status().serving, 1000);
    const answer = scenario.written(1);
    return answer.kind === 'done' ? answer.firstId : answer.code;
  };
  cluster.kill(1);
  assert.is(idAfterStart(), 2);
  cluster.kill(1);
  cluster.start(2);
  scenario.waitFor(() => cluster.node(2).facade.status().lastId === 2, 10_000, 'node 2 does not catch up');
  cluster.kill(3);
  cluster.wipe(1);
  cluster.disk(1).copyFrom(cluster.disk(snapshot));
  assert.is(idAfterStart(), 3);
});

Doubles.run();
