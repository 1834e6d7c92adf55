/** Tests membership changes by joint consensus while clients write (R26 to R31, R40). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Change } from '../../protocol/membership/changes.ts';
import type { Voter } from '../../protocol/membership/configuration.ts';
import { Scenario } from '../support/scenario.ts';
import { serves } from '../support/scenes.ts';
import { heavy, isSoak, sampled } from '../support/seeds.ts';
import { order, sendAdminRequest } from './orders.ts';

const Voters = sampled(suite('membership change'), 2);

/** Returns the peers that a node's dashboard and metrics show. */
const peersOf = (scenario: Scenario, at: NodeId): readonly NodeId[] =>
  scenario.cluster
    .node(at)
    .facade.status()
    .peers.map(({ id }) => id);
const votersOf = (scenario: Scenario, at: NodeId): readonly string[] =>
  scenario.cluster
    .node(at)
    .facade.cluster()
    .nodes.map(({ id, role }) => `${id} ${role}`);

Voters('a new machine replaces a lost one, without data loss', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.writeAlways(2);
  scenario.run(500);
  cluster.join(4);
  cluster.start(4);
  scenario.run(2000);
  assert.equal(votersOf(scenario, 2), ['1 votes', '2 votes', '3 votes', '4 copies']);
  assert.equal(peersOf(scenario, 2), [1, 3, 4], 'it is not in the PEERS of 2');
  cluster.kill(1);
  scenario.run(1000);
  assert.equal(order(scenario, 2, { voters: [{ id: 2 }, { id: 3 }, { id: 4 }] }).kind, 'done');
  scenario.run(1000);
  assert.equal(votersOf(scenario, 2), ['2 votes', '3 votes', '4 votes']);
  assert.equal(peersOf(scenario, 2), [3, 4], 'who is gone for good is missed by nobody');
  assert.is(cluster.settleLeader(4), 4);
  scenario.settled(3000, [2, 3, 4]);
  assert.equal(scenario.verdict([2, 3, 4]), []);
});

Voters('a machine that was lost at the very start can be replaced, and copies the log when it returns', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.writeAlways(2);
  const lostAt = scenario.now;
  cluster.kill(1);
  cluster.join(4);
  cluster.start(4);
  scenario.run(2000);
  assert.is(order(scenario, 2, { voters: [{ id: 2 }, { id: 3 }, { id: 4 }] }).kind, 'done');
  cluster.start(1);
  scenario.run(2000);
  assert.equal(votersOf(scenario, 2), ['1 copies', '2 votes', '3 votes', '4 votes']);
  assert.ok(scenario.longestPauseMs(lostAt) < 200, `${scenario.longestPauseMs(lostAt)} ms without a write`);
  assert.equal(scenario.verdict([1, 2, 3, 4]), []);
});

Voters('a learner reconnects to a leader that has restarted and forgotten it', () => {
  const scenario = Scenario.up({ voters: [2, 3, 4] });
  const { cluster } = scenario;
  cluster.join(1);
  cluster.start(1);
  cluster.runUntil(() => votersOf(scenario, 4).length === 4, 10_000);
  cluster.kill(4);
  cluster.start(4);
  assert.is(cluster.settleLeader(4), 4);
  const { kind } = scenario.written(4);
  assert.is(kind, 'done');
  const isLevel = (): boolean => cluster.node(1).facade.status().lastId === 1;
  scenario.waitFor(isLevel, 10_000, 'node 1 has the message');
});

/** Starts a new node whose PEERS list only one follower, and not the leader. */
function aStranger(id: NodeId, knows: NodeId, voters: readonly NodeId[]): Scenario {
  const scenario = Scenario.up({ voters, membership: new Map([[id, [knows, id]]]) });
  scenario.writeAlways(20);
  scenario.run(500);
  scenario.cluster.join(id);
  scenario.cluster.start(id);
  return scenario;
}
const hasAll = ({ cluster }: Scenario, id: NodeId): boolean => {
  const { lastId, leaderId } = cluster.node(id).facade.status();
  return leaderId === cluster.leader && lastId > 0 && lastId >= cluster.node(2).facade.status().lastId - 10;
};

Voters('a new node finds the leader and each later leader, whichever member its PEERS list', () => {
  for (const [id, knows, voters] of [
    [4, 1, [1, 2, 3]],
    [1, 2, [2, 3, 4]],
  ] as const) {
    const scenario = aStranger(id, knows, voters);
    const { cluster } = scenario;
    const first = cluster.leader as NodeId;
    scenario.waitFor(() => hasAll(scenario, id), 8000, `${id} copies the log`);
    cluster.kill(first);
    const next = cluster.settleLeader(first - 1);
    assert.is(next, first - 1);
    scenario.waitFor(() => hasAll(scenario, id), 3000, `${id} goes on`);
    // Restore the first leader, which is not in the new node's PEERS.
    cluster.start(first);
    cluster.settleLeader(first);
    // After a restart, the node has no addresses except its PEERS. It must connect by itself, without waiting to be dialled.
    cluster.kill(id);
    cluster.start(id);
    scenario.waitFor(() => cluster.serves(id) && hasAll(scenario, id), 2000, `${id} is back`);
    assert.equal(scenario.verdict([...voters, id]), []);
  }
});

heavy(Voters)('a new node that is far behind finds the current voters, and can become one', () => {
  const scenario = aStranger(6, 2, [1, 2, 3]);
  const { cluster } = scenario;
  assert.ok(cluster.runUntil(() => hasAll(scenario, 6), 8000));
  cluster.kill(6);
  for (const id of [4, 5]) {
    cluster.join(id);
    cluster.start(id);
  }
  scenario.run(3000);
  assert.equal(order(scenario, 3, { voters: [{ id: 2 }, { id: 4 }, { id: 5 }] }).kind, 'done');
  for (const id of [1, 3]) cluster.kill(id);
  assert.is(cluster.settleLeader(5), 5);
  scenario.run(1000);
  cluster.start(6);
  scenario.waitFor(() => cluster.serves(6) && hasAll(scenario, 6), 8000, '6 is back');
  scenario.run(3000);
  assert.equal(order(scenario, 2, { voters: [{ id: 4 }, { id: 5 }, { id: 6 }] }).kind, 'done');
  // The configuration has all addresses, even of nodes that do not know their own, regardless of which side dialled.
  const { voters } = cluster.node(6).root.system.get('pipeline').getSnapshot().context.core.configuration;
  assert.equal(
    voters.map(({ address }: Voter) => address),
    ['machine 4:1', 'machine 5:1', 'machine 6:1'],
  );
  // The only member in node 6's PEERS is now gone for good.
  cluster.kill(2);
  cluster.kill(6);
  cluster.start(6);
  assert.is(cluster.settleLeader(6), 6);
  assert.is(scenario.written(6).kind, 'done');
  scenario.run(1000);
  assert.equal(scenario.verdict([4, 5, 6]), []);
});

Voters('the response to an admin request from before a restart is not matched to a later request', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  cluster.join(4);
  cluster.start(4);
  scenario.run(2000);
  const slow = (id: NodeId, slowFsyncMs: number): unknown => Object.assign(cluster.disk(id).faults, { slowFsyncMs });
  for (const id of [1, 2, 4]) slow(id, 80);
  const wanted = { voters: [{ id: 1 }, { id: 3 }, { id: 4 }] };
  sendAdminRequest(scenario, 3, wanted);
  scenario.run(5);
  sendAdminRequest(scenario, 2, { voters: [{ id: 1 }, { id: 2 }, { id: 9 }] });
  scenario.run(20);
  cluster.kill(2);
  slow(2, 0);
  cluster.start(2);
  cluster.runUntil(() => cluster.serves(2), 200);
  assert.equal(order(scenario, 2, wanted).kind, 'done');
});

Voters('a leader that is replaced transfers leadership first, and then becomes a learner (R30)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  scenario.writeAlways(2);
  cluster.join(4);
  cluster.start(4);
  scenario.run(2000);
  assert.equal(order(scenario, 3, { voters: [{ id: 1 }, { id: 2 }, { id: 4 }] }).kind, 'done');
  assert.equal(votersOf(scenario, 1), ['1 votes', '2 votes', '3 copies', '4 votes']);
  scenario.run(3000);
  assert.is(cluster.leader, 4);
  scenario.settled(3000, [4]);
  assert.equal(scenario.verdict(cluster.voters), []);
});

Voters('a lost disk is replaced under the same id (R31)', () => {
  for (const id of isSoak ? [1, 2, 3] : [3]) {
    const scenario = Scenario.up({ seed: id });
    const { cluster } = scenario;
    scenario.writeAlways(2);
    cluster.crash(id);
    cluster.disk(id).wipe();
    scenario.run(500);
    cluster.start(id);
    scenario.run(2000);
    const { nodes } = cluster.node(id).facade.cluster();
    const disk = nodes.find((node) => node.id === id && node.role === 'copies')?.disk as string;
    const other = id === 1 ? 2 : 1;
    assert.equal(votersOf(scenario, other).length, 4, scenario.withLogLines('the lost disk and the new one'));
    const voters = [1, 2, 3].map((one) => (one === id ? { id, disk } : { id: one }));
    assert.equal(order(scenario, other, { voters }).kind, 'done');
    assert.equal(votersOf(scenario, other), ['1 votes', '2 votes', '3 votes']);
    scenario.run(4000);
    assert.is(cluster.leader, 3);
    assert.equal(scenario.verdict(cluster.voters), []);
  }
});

heavy(Voters)('the cluster grows from one to three to five voters, and shrinks to three after its leader dies', () => {
  const scenario = Scenario.up({ voters: [2] });
  const { cluster } = scenario;
  scenario.writeAlways(2);
  for (const id of [1, 3, 4, 5]) {
    cluster.join(id);
    cluster.start(id);
  }
  scenario.run(8000);
  const vote = (...ids: readonly number[]): string => order(scenario, 2, { voters: ids.map((id) => ({ id })) }).kind;
  assert.is(vote(1, 2, 3), 'done');
  scenario.run(3000);
  assert.is(vote(1, 2, 3, 4, 5), 'done');
  scenario.run(3000);
  cluster.kill(5);
  scenario.run(1000);
  assert.is(vote(2, 3, 4), 'done');
  cluster.start(5);
  scenario.run(3000);
  assert.equal(votersOf(scenario, 2), ['1 copies', '2 votes', '3 votes', '4 votes', '5 copies']);
  assert.equal(scenario.verdict([1, 2, 3, 4, 5]), []);
});

Voters('a deposed leader does not report that its outdated voters are in place already (R28)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  const voters = (...ids: readonly NodeId[]): Change => ({ voters: ids.map((id) => ({ id })) });
  cluster.join(4);
  cluster.start(4);
  scenario.run(2000);
  // The others' frames never reach node 3, and it is paused, so it wakes up in the belief that it leads.
  cluster.network.isolate(3);
  cluster.pause(3);
  assert.is(cluster.settleLeader(2), 2);
  scenario.run(500);
  assert.is(order(scenario, 2, voters(1, 2, 4)).kind, 'done');
  const outcome = sendAdminRequest(scenario, 3, voters(1, 2, 3));
  cluster.resume(3);
  scenario.run(20_000);
  assert.is(outcome()?.kind, 'unknown');
});

Voters('a node that missed its own removal does not keep the voters from electing a leader (R15)', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  cluster.kill(1);
  scenario.run(2000);
  assert.is(order(scenario, 3, { voters: [{ id: 3 }] }).kind, 'done');
  // Node 1 interrupts the campaign of node 3. A slow promise makes 3 wait longer than 1 pauses between its own campaigns.
  cluster.kill(3);
  cluster.start(3);
  serves(scenario, 3);
  cluster.disk(3).faults.slowFsyncMs = 3000;
  scenario.run(5000);
  cluster.start(1);
  scenario.run(1000);
  cluster.disk(3).faults.slowFsyncMs = 0;
  assert.is(cluster.settleLeader(3, 30_000), 3, scenario.withLogLines('node 3 leads'));
  assert.is(scenario.written(3).kind, 'done');
});

Voters('a dangerous change is refused with a reason', () => {
  const scenario = Scenario.up();
  const { cluster } = scenario;
  const refusal = (change: Change, revision: number | null = null): string => {
    const told = order(scenario, 1, change, revision);
    return told.kind === 'refused' ? `${told.code}: ${told.reason}` : told.kind;
  };
  assert.match(refusal({ voters: [{ id: 1 }, { id: 2 }] }), /1, 3, 5 or 7 distinct voters, but got 1, 2/);
  assert.match(refusal({ voters: [{ id: 1 }, { id: 2 }, { id: 9 }] }), /node 9 is not connected: start it/);
  assert.is(refusal({ voters: [{ id: 3 }, { id: 1 }, { id: 2 }] }), 'done', 'it is so already');
  assert.is(refusal({ voters: [{ id: 3 }] }), 'done');
  assert.match(refusal({ voters: [{ id: 1 }] }, 0), /CLUSTER_CHANGED: the cluster has changed in the meantime/);
  cluster.kill(3);
  scenario.run(1000);
  assert.is(order(scenario, 1, { voters: [{ id: 1 }, { id: 2 }, { id: 3 }] }).kind, 'unknown', 'its one voter is dead');
});

Voters.run();
