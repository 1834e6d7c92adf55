import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../actors/protocol/election/timing.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { Scenario } from '../support/scenario.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { seeds, slow } from '../support/seeds.ts';
import type { ClusterOptions, ClusterWatch } from '../support/simulatedCluster.ts';

const Adoption = suite('adoption');

/** Timing that prevents leadership transfers during a test. */
const calm = { ...defaultTiming, stableMs: 60_000 };

/** Writes `count` messages, each in its own batch. */
function fill(scenario: Scenario, at: NodeId, count: number, bytes = 400): void {
  for (let i = 0; i < count; i++) {
    const told = scenario.writeText(at, [`entry ${scenario.told.length} ${'x'.repeat(bytes)}`]);
    scenario.cluster.runUntil(() => told.answer !== null, 5000);
    assert.is(told.answer?.kind, 'done', scenario.withLogLines('a write'));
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
  assert.ok(
    cluster.runUntil(() => nodes.every((id) => cluster.node(id).facade.status().serving)),
    what,
  );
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

slow(Adoption)('keeps all acknowledged writes while the nodes take turns being down (R4, R5, L3)', () => {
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
    const died = cluster.runUntil(() => !cluster.isUp(3), 3000);
    assert.ok(died, scenario.withLogLines(`node 3 did not take over ${passage} batches`));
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
      const isReached = cluster.runUntil(() => events.includes(event), 10_000);
      assert.ok(isReached, scenario.withLogLines(`seed ${seed}: node 5 never saw ${event}`));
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

/** Isolates a leader and lets it append batches that no other node receives. */
function append(scenario: Scenario, leader: NodeId, batches: number, messages = 1): void {
  const { cluster } = scenario;
  cluster.network.isolate(leader);
  for (let i = 0; i < batches; i++) {
    scenario.write(leader, { timeoutMs: 60_000 }, messages);
    scenario.run(3);
  }
}

Adoption('chooses the more complete log, not the longer one: a newer entry beats a tail of old ones (R4, R5)', () => {
  for (const tail of [1, 2, 5]) {
    const scenario = Scenario.up({ timing: calm, seed: tail });
    const { cluster } = scenario;
    fill(scenario, 1, 5);
    // Node 3 appends in isolation, while nodes 1 and 2 commit in a later epoch.
    append(scenario, 3, tail);
    const unknown = scenario.told.slice(-tail);
    cluster.crash(3);
    assert.is(cluster.settleLeader(2), 2);
    cluster.network.heal(); // The frames that were in flight arrive now, too late.
    fill(scenario, 1, 1);
    cluster.crash(2);
    cluster.start(3);
    // Node 3 ranks higher and has the longer log, but node 1's log is more complete.
    assert.is(cluster.settleLeader(3), 3, scenario.withLogLines(`a tail of ${tail}`));
    const shown = cluster.messages(3).map((message) => message.text);
    for (const { texts } of unknown)
      assert.not.ok(shown.includes(texts[0] as string), scenario.withLogLines(`${texts[0]} came back`));
    cluster.start(2);
    assertAgrees(scenario, `a tail of ${tail}`);
  }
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
    const at = scenario.told.length;
    append(scenario, 3, 40, seed);
    const lonely = scenario.told.slice(at);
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

Adoption('does not commit an entry of an old epoch by counting replicas: figure 8 of Raft (R9)', () => {
  for (const seed of seeds(3)) {
    const scenario = Scenario.up({ voters: [1, 2, 3, 4, 5], timing: calm, seed, segmentBytes: 4 * 1024 * 1024 });
    const { cluster } = scenario;
    const { network } = cluster;
    const electionOf = (id: NodeId) => cluster.node(id).root.system.get('election').getSnapshot();
    fill(scenario, 1, 2);
    scenario.run(200);
    // (a) 5 appends x, which reaches only node 4. x fills a send window, so nothing after it is sent until it is acknowledged.
    for (const id of [1, 2, 3]) network.cut(5, id);
    network.cut(4, 5, { oneWay: true });
    const x = scenario.writeText(5, [`x ${'x'.repeat(1_200_000)}`], { timeoutMs: 60_000 });
    scenario.run(30);
    // (b) 5 and 4 crash. 3 is elected by 1 and 2, and its barrier reaches only its own disk.
    cluster.crash(5);
    cluster.crash(4);
    const old = electionOf(3).context.ballot.promised;
    const promised = (): boolean => [1, 2].every((id) => electionOf(id).context.ballot.promised > old);
    assert.ok(cluster.runUntil(promised, 5000), scenario.withLogLines(`seed ${seed}`));
    for (const id of [1, 2]) network.cut(3, id, { oneWay: true });
    assert.ok(
      cluster.runUntil(() => electionOf(3).matches({ inOffice: 'establishing' }), 1000),
      scenario.withLogLines('not elected'),
    );
    scenario.run(10);
    cluster.crash(3);
    // (c) 4 restarts. The new leader among 1, 2 and 4 replicates x to the others, and dies as soon as it commits anything.
    const left: readonly NodeId[] = [1, 2, 4];
    for (const id of left) cluster.crashAtFailpoint(id, 'commit.advanced');
    cluster.start(4);
    const hasCommitted = (): boolean => left.some((id) => !cluster.isUp(id));
    assert.ok(cluster.runUntil(hasCommitted, 10_000), scenario.withLogLines('nothing was committed'));
    // (d) 3 and 5 rejoin the survivor with the oldest log. If x was committed by counting, 3's newer entry overwrites it.
    cluster.clearFailpoints();
    const last = (id: NodeId): number =>
      cluster.node(id).root.system.get('pipeline').getSnapshot().context.core.log.last.epoch;
    const [, most] = left.filter((id) => cluster.isUp(id)).sort((a, b) => last(a) - last(b));
    cluster.crash(most as NodeId);
    network.heal();
    cluster.start(3, 5);
    assert.is.not(cluster.settleLeader(undefined, 20_000), null, scenario.withLogLines(`seed ${seed}`));
    scenario.run(300);
    assertAgrees(scenario, `seed ${seed}`);
    assert.is(cluster.messages(1).filter(({ text: one }) => one.startsWith('x ')).length, 1, 'it was committed');
    assert.is(x.answer, null, 'its node died before anybody could know');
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
