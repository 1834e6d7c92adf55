import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { calm } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { sampled, seeds } from '../support/seeds.ts';
import type { ClusterOptions, ClusterWatch } from '../support/simulatedCluster.ts';

const Adoption = sampled(suite('adoption'), 2);

/** Writes `count` messages, each in its own batch. */
function fill(scenario: Scenario, at: NodeId, count: number, bytes = 400): void {
  for (let i = 0; i < count; i++) {
    const told = scenario.writeText(at, [`entry ${scenario.told.length} ${'x'.repeat(bytes)}`]);
    assert.is(scenario.answerOf(told, 5000).kind, 'done', scenario.withLogLines('a write'));
  }
}
/** Returns a cluster in which node 3, the preferred leader, was down while the others wrote `count` batches. */
function behind(count: number, options: ClusterOptions = {}, bytes?: number): Scenario {
  const scenario = Scenario.up({ timing: calm, ...options });
  const { cluster } = scenario;
  fill(scenario, 1, 3);
  cluster.kill(3);
  assert.is(cluster.settleLeader(2), 2);
  fill(scenario, 1, count, bytes);
  return scenario;
}
function assertAgrees(scenario: Scenario, what: string, nodes = scenario.cluster.voters): void {
  const { cluster } = scenario;
  cluster.network.heal();
  cluster.clearFailpoints();
  for (const id of nodes) if (!cluster.isUp(id)) cluster.start(id);
  assert.is.not(cluster.settleLeader(undefined, 30_000), null, scenario.withLogLines(`${what}: no leader`));
  scenario.waitFor(() => nodes.every((id) => cluster.node(id).facade.status().serving), 10_000, what);
  assert.is(scenario.written(nodes[0] as NodeId).kind, 'done', scenario.withLogLines(what));
  assert.equal(scenario.verdict(nodes), [], what);
}

Adoption('makes a candidate that missed everything adopt the log of a voter before it leads (R4, R5)', () => {
  for (const seed of seeds(3)) {
    const scenario = behind(60, { seed });
    const { cluster } = scenario;
    // Only nodes 1 and 3 are left. Node 3 is elected with node 1's vote, and must not lose a single write.
    cluster.crash(2);
    cluster.start(3);
    const at = scenario.now;
    assert.is(cluster.settleLeader(3), 3, scenario.withLogLines(`seed ${seed}`));
    assert.ok(scenario.lines('log_adopting', at).length > 0, 'it had nothing to take over');
    assert.is(cluster.messages(3).length, 63);
    assert.equal(scenario.verdict([1, 3]), []);
    cluster.start(2);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Adoption('keeps all acknowledged writes while the nodes take turns being down (R4, R5, L3)', () => {
  for (const seed of seeds(4)) {
    const random = new SeededRandom(`turns ${seed}`);
    const scenario = Scenario.up({ seed });
    const { cluster } = scenario;
    scenario.writeAlways(15);
    for (let i = 0; i < 6; i++) {
      const away = cluster.voters[i % 3] as NodeId;
      cluster.crash(away);
      scenario.run(random.between(500, 1500));
      const next = cluster.voters[(i + 1) % 3] as NodeId;
      cluster.crash(next);
      cluster.start(away);
      scenario.run(random.between(700, 1500));
      cluster.start(next);
      scenario.run(random.between(100, 600));
    }
    assert.ok(scenario.done().length > 150, `${scenario.done().length} done`);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Adoption('survives a power cut after any adopted batch (R5, L5)', () => {
  const count = 24;
  for (const passage of seeds(count)) {
    // The log needs several FETCH requests, so the power may also fail between two of them.
    const options = { seed: passage, tailBytes: 2048, segmentBytes: 2 * 1024 * 1024, latencyMs: 3 };
    const scenario = behind(count, options, 60_000);
    const { cluster } = scenario;
    cluster.crash(2);
    cluster.crashAtFailpoint(3, 'adoption.batch', passage);
    cluster.start(3);
    assert.ok(cluster.runUntil(() => cluster.leader === 3 || scenario.lines('log_adopting').length > 0, 10_000));
    scenario.waitFor(() => !cluster.isUp(3), 3000, `node 3 did not take over ${passage} batches`);
    // The partly adopted log is valid. With node 2, node 3 may either elect a node that has more, or lead itself.
    const partner = passage % 2 ? 1 : 2;
    if (partner === 2) {
      cluster.crash(1);
      cluster.start(2);
    }
    scenario.run(passage % 3 ? 20 : 800);
    cluster.start(3);
    assertAgrees(scenario, `batch ${passage}, with node ${partner}`, partner === 1 ? [1, 3] : [2, 3]);
    assertAgrees(scenario, `batch ${passage}, all`);
  }
});

Adoption('starts over if the donor or its connection dies between two batches (R5)', () => {
  for (const seed of seeds(8)) {
    // The link is slow: transferring the donor's log takes 300 ms.
    const scenario = behind(60, { seed, tailBytes: 4096, segmentBytes: 8192 });
    const { cluster } = scenario;
    cluster.crash(2);
    cluster.network.shape(1, 3, { bytesPerSecond: 100_000 });
    cluster.start(3);
    const at = scenario.now;
    assert.ok(cluster.runUntil(() => scenario.lines('log_adopting', at).length > 0, 10_000));
    scenario.run(20 * seed);
    if (seed % 2) cluster.crash(1, { silent: seed % 4 === 1 });
    else cluster.network.reset(1, 3);
    scenario.run(seed % 3 ? 30 : 1500);
    if (!cluster.isUp(1)) cluster.start(1);
    assertAgrees(scenario, `seed ${seed}`, [1, 3]);
    assertAgrees(scenario, `seed ${seed}, all`);
  }
});

/** Records the events that the actors of one node receive, as `type` or `type from peer`. */
function eventsAt(node: NodeId): { readonly events: string[]; readonly watch: ClusterWatch } {
  const events: string[] = [];
  const event: ClusterWatch['event'] = (id, _, received) => {
    if (id === node) events.push('peer' in received ? `${received.type} from ${received.peer}` : received.type);
  };
  return { events, watch: { event } };
}

Adoption(
  'holds a new election if the donor restarts before the adoption ends, and survives a later restart (R5)',
  () => {
    let interrupted = 0;
    for (const seed of seeds(6)) {
      const { events, watch } = eventsAt(3);
      const scenario = behind(30, { seed, watch });
      const { cluster } = scenario;
      cluster.crash(2);
      cluster.start(3);
      const at = scenario.now;
      assert.ok(cluster.runUntil(() => scenario.lines('log_adopting', at).length > 0, 10_000));
      scenario.run(0.3 * seed);
      cluster.kill(1);
      cluster.start(1, 2);
      assertAgrees(scenario, `seed ${seed}`);
      if (events.includes('adoption.failed')) interrupted++;
    }
    assert.ok(interrupted > 0, 'every adoption was over before its donor was killed');
  },
);

Adoption('rejects a donor that restarted with a shorter log, and holds a new election (R5)', () => {
  // An adoption ends when the donor disconnects. So the donor must restart earlier, while the candidate waits for its last vote.
  for (const seed of seeds(6)) {
    const { events, watch } = eventsAt(5);
    const priorities = new Map([[5, 1]]);
    const scenario = Scenario.up({
      voters: [1, 2, 3, 4, 5],
      priorities,
      timing: calm,
      seed,
      segmentBytes: 8192,
      watch,
    });
    const { cluster } = scenario;
    const reach = (event: string): void => {
      events.length = 0;
      scenario.waitFor(() => events.includes(event), 10_000, `seed ${seed}: node 5 never saw ${event}`);
    };
    const lastIndexOfDonor = (): number => cluster.node(1).facade.status().lastIndex;
    for (const id of [2, 5]) cluster.kill(id);
    assert.is(cluster.settleLeader(4), 4);
    fill(scenario, 1, 30);
    for (const id of [1, 3, 4]) cluster.kill(id);
    // Node 1's promise reaches node 5 at once, and node 2's takes 100 ms.
    for (const to of [1, 5]) cluster.network.shape(2, to, { latencyMs: 100 });
    cluster.start(1, 2, 5);

    reach('promise.received from 1');
    const promised = lastIndexOfDonor();
    // A promise reports only durable entries, so it takes a damaged disk to lose any of them.
    cluster.kill(1);
    cluster.disk(1).wipeSummaries();
    cluster.disk(1).flip(segmentName(2), 1500);
    cluster.start(1);
    reach('peer.connected from 1');
    assert.ok(lastIndexOfDonor() < promised, `the donor still has all ${promised} entries`);

    reach('gone.received from 1');
    scenario.run(1);
    assert.ok(events.includes('adoption.failed'), scenario.withLogLines(`seed ${seed}: the adoption goes on`));
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Adoption('adopts entries that the donor has to read from disk (R5)', () => {
  const scenario = behind(400, { tailBytes: 4096, segmentBytes: 3 * 1024 * 1024, latencyMs: 3 }, 6000); // Takes three FETCHes.
  const { cluster } = scenario;
  cluster.crash(2);
  cluster.start(3);
  const at = scenario.now;
  assert.is(cluster.settleLeader(3, 20_000), 3, scenario.withLogLines('a log of 400 batches'));
  assert.ok(scenario.now - at < 5000, `${scenario.now - at} ms`);
  assert.is(cluster.messages(3).length, 403);
  assertAgrees(scenario, 'a long log', [1, 3]);
});

Adoption('keeps the uncommitted tail of a dead leader when the node that has it is elected (R4, R5, R9)', () => {
  const scenario = Scenario.up({ timing: calm });
  const { cluster } = scenario;
  fill(scenario, 1, 5);
  // The write reaches only node 2, and node 3 dies before committing it.
  cluster.network.cut(3, 1);
  cluster.network.cut(2, 3, { oneWay: true });
  scenario.write(3);
  scenario.run(30);
  cluster.crash(3);
  cluster.network.heal();
  assert.is(cluster.settleLeader(2), 2);
  assert.is(cluster.messages(2).length, 6, 'nobody may forget it: node 3 could have been told');
  assertAgrees(scenario, 'a tail on one follower');
});

Adoption('replaces the tail of an isolated leader, and gives its clients correct outcomes (R3, R7, R16, R10a)', () => {
  for (const seed of seeds(4)) {
    const scenario = Scenario.up({ timing: calm, seed });
    const { cluster } = scenario;
    fill(scenario, 1, 5);
    cluster.network.isolate(3);
    const lonely = Array.from({ length: 40 }, () => {
      const told = scenario.write(3, { timeoutMs: 60_000 }, seed);
      scenario.run(3);
      return told;
    });
    assert.is(cluster.settleLeader(2), 2);
    fill(scenario, 1, 10 * seed);
    assert.ok(
      lonely.every(({ answer }) => answer?.kind !== 'done'),
      scenario.withLogLines('a leader alone acknowledged something'),
    );
    cluster.network.heal();
    scenario.run(1500);
    // A later barrier was committed without its clients' writes, so they are certainly lost and can be resent (R10a).
    assert.ok(
      lonely.every(({ answer }) => answer?.kind === 'done'),
      scenario.withLogLines('they were sent again, and done'),
    );
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Adoption('loses nothing when the candidate is preempted during the adoption (R3, L5)', () => {
  let preempted = 0;
  const wanted = seeds(6);
  for (let seed = 1; preempted < wanted.length; seed++) {
    assert.ok(seed <= 4 * wanted.length, `only ${preempted} of ${seed - 1} seeds reach an adoption`);
    const scenario = Scenario.up({ seed, voters: [1, 2, 3, 4, 5] });
    const { cluster } = scenario;
    cluster.kill(5);
    assert.is(cluster.settleLeader(4), 4);
    fill(scenario, 1, 50);
    for (const id of [1, 2, 3]) cluster.network.shape(id, 5, { bytesPerSecond: 50_000 });
    cluster.network.cut(4, 5); // Keep node 5 from catching up before the election.
    cluster.start(5);
    assert.ok(cluster.runUntil(() => cluster.node(5).facade.status().serving, 1000));
    scenario.run(50);
    cluster.crash(4);
    const at = scenario.now;
    // With some seeds, another node campaigns first. Those seeds do not count.
    if (!cluster.runUntil(() => scenario.lines('log_adopting', at).length > 0, 1000)) continue;
    scenario.run(10 * (wanted[preempted++] ?? 0));
    // The candidate pauses during the adoption. Another node is elected, and then the candidate resumes.
    cluster.pause(5);
    scenario.run(800);
    assert.is(cluster.leader, 3, scenario.withLogLines(`seed ${seed}`));
    cluster.resume(5);
    scenario.run(200);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Adoption.run();
