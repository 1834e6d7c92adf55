import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Appended, ReadPoint, RequestError } from '../../actors/facade.ts';
import { defaultTiming } from '../../actors/protocol/election/timing.ts';
import type { NodeId } from '../../actors/protocol/epoch.ts';
import { type RecordedWrite, Scenario } from '../support/scenario.ts';
import { seeds, someOf } from '../support/seeds.ts';

/** Tests what arrives too late or too early: old frames, responses from an earlier incarnation, reads before the barrier. */
const Late = suite('late and early');

const calm = { ...defaultTiming, stableMs: 60_000 };

function doneOf(answer: Appended | RequestError | null): Appended {
  if (answer?.kind !== 'done') throw new Error(`not done: ${JSON.stringify(answer)}`);
  return answer;
}
const isDone = (told: RecordedWrite) => (): boolean => told.answer?.kind === 'done';
const roleOf = ({ cluster }: Scenario, id: NodeId): string => cluster.node(id).facade.status().role;
const logEnd = ({ cluster }: Scenario, id: NodeId): number =>
  cluster.node(id).root.system.get('pipeline').getSnapshot().context.core.log.last.index;

Late('a delayed APPEND of the same epoch does not truncate acknowledged entries (R7)', () => {
  for (let replayed = 0; replayed < 3; replayed++) {
    const recorded: { readonly type: string }[] = [];
    const scenario = Scenario.up({
      timing: calm,
      seed: replayed + 1,
      watch: {
        event: (id, target, event) => {
          const frame = 'frame' in event ? (event.frame as { batch?: { type: string } | null }) : {};
          if (id === 1 && target === 'pipeline' && event.type === 'append.received' && frame.batch?.type === 'data')
            recorded.push(event);
        },
      },
    });
    const { cluster } = scenario;
    cluster.network.isolate(2);
    // Nodes 3 and 1 commit the writes one by one. Node 1 does not learn that the last ones are committed.
    const told = [0, 1, 2, 3].map((i) => {
      if (i === 1) cluster.network.shape(3, 1, { latencyMs: 20 });
      const one = scenario.write(3, { timeoutMs: 60_000 });
      assert.ok(cluster.runUntil(isDone(one), 1000), scenario.withLogLines(`write ${i}`));
      return one;
    });
    cluster.network.cut(3, 1, { oneWay: true });
    const end = logEnd(scenario, 1);
    assert.is(recorded.length, 4);
    cluster.node(1).root.system.get('pipeline').send(recorded[replayed]);
    scenario.run(20);
    assert.is(logEnd(scenario, 1), end, 'it was cut');
    // The next leader can get these writes only from node 1's log.
    cluster.crash(3);
    cluster.network.heal();
    assert.is(cluster.settleLeader(2, 10_000), 2, scenario.withLogLines(`append ${replayed}`));
    assert.ok(told.every(({ texts }) => cluster.messages(2).some(({ text }) => text === texts[0])));
    cluster.start(3);
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], `append ${replayed}`);
  }
});

Late("a follower's acknowledgements from before its restart do not count (R9)", () => {
  for (const seed of seeds(3)) {
    const scenario = Scenario.up({ voters: [1, 2, 3, 4, 5], timing: calm, memory: true, seed });
    const { cluster } = scenario;
    const { network } = cluster;
    for (let i = 0; i < 5; i++) assert.is(scenario.written(5).kind, 'done');
    scenario.run(100);
    // Only node 1 receives the write. Its log is in memory, so the restart loses it.
    for (const id of [2, 3, 4]) network.cut(5, id, { oneWay: true });
    const told = scenario.write(5, { timeoutMs: 60_000 });
    scenario.run(10);
    const end = logEnd(scenario, 1);
    assert.is(end, logEnd(scenario, 5), 'node 1 had it');
    cluster.kill(1);
    cluster.start(1);
    const at = scenario.now;
    const isBack = (): boolean => scenario.lines('peer_connected', at).some(({ node }) => node === 5);
    assert.ok(cluster.runUntil(isBack, 300), scenario.withLogLines('node 1 is not back'));
    // Node 2 receives it, which makes two of five. Node 1 counts as the third only after it has recovered the whole log.
    network.heal(5, 2);
    assert.ok(cluster.runUntil(isDone(told), 400), scenario.withLogLines('not committed'));
    assert.is(scenario.lines('log_healed', at).length, 1, scenario.withLogLines('committed with a copy that is gone'));
    network.heal();
    assert.is.not(cluster.settleLeader(undefined, 20_000), null);
    scenario.run(3000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Late('a new leader answers no linearizable read before its barrier is committed (R6, §6)', () => {
  for (const seed of seeds(6)) {
    const scenario = Scenario.up({ timing: calm, seed, latencyMs: 2 });
    const { cluster } = scenario;
    for (let i = 0; i < 3; i++) assert.is(scenario.written(3).kind, 'done');
    // The write has just been acknowledged. Only node 3 knows that it is committed, and it is isolated before it can say so.
    // Its disk must be the slowest, or the followers would learn of the commit first (R8a).
    cluster.disk(3).faults.slowFsyncMs = 20;
    const told = scenario.write(3);
    assert.ok(cluster.runUntil(isDone(told), 1000));
    cluster.network.isolate(3);
    const newest = doneOf(told.answer).firstId;
    // Writing the barrier to node 2's disk takes much longer than a round trip to node 1.
    const isPrepared = (): boolean => {
      const { value, context } = cluster.node(2).root.system.get('election').getSnapshot();
      return value === 'candidate' && context.ballot.durable === context.ballot.promised;
    };
    assert.ok(cluster.runUntil(isPrepared, 5000));
    cluster.disk(2).faults.slowFsyncMs = 200;
    assert.ok(
      cluster.runUntil(() => roleOf(scenario, 2) === 'establishing', 5000),
      scenario.withLogLines('no election'),
    );
    assert.ok(cluster.node(2).facade.status().lastId < newest, 'it knows already that this is committed');
    const answers: (ReadPoint | RequestError)[] = [];
    // Read at the leader, and through the follower as soon as it knows the new leader.
    for (const at of [2, 1])
      for (const laterMs of [0, 5, 30, 100])
        cluster.clock.setTimeout(
          () => cluster.readPoint(at, { linearizable: true, timeoutMs: 3000 }, (answer) => void answers.push(answer)),
          laterMs,
        );
    assert.ok(cluster.runUntil(() => answers.length === 8, 5000));
    cluster.disk(2).faults.slowFsyncMs = 0;
    for (const answer of answers)
      assert.ok(answer.kind === 'ready' && answer.lastId >= newest, scenario.withLogLines(JSON.stringify(answer)));
    cluster.network.heal();
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Late('responses sent before a read arrived do not confirm its read index (§6)', () => {
  for (const untilMs of someOf([440, 460, 480])) {
    const scenario = Scenario.up({ timing: calm, seed: untilMs });
    const { cluster } = scenario;
    const { network } = cluster;
    for (let i = 0; i < 3; i++) assert.is(scenario.read(3, { linearizable: true }).kind, 'ready');
    const t0 = scenario.now;
    // Node 3's frames are blocked. What the others sent while they still followed it arrives after they have a new leader.
    for (const id of [1, 2]) {
      network.strand(id, 3, untilMs);
      network.cut(3, id, { oneWay: true });
    }
    assert.is(cluster.settleLeader(2, 420), 2, scenario.withLogLines('no election in time'));
    const told = scenario.write(2);
    assert.ok(
      cluster.runUntil(isDone(told), t0 + untilMs - 5 - scenario.now),
      scenario.withLogLines('not written in time'),
    );
    assert.is(roleOf(scenario, 3), 'leading', 'it does not know yet that it is deposed');
    let answer: ReadPoint | RequestError | null = null;
    cluster.readPoint(3, { linearizable: true, timeoutMs: 900 }, (given) => {
      answer = given;
    });
    // Only responses to a round that started after the read can confirm that node 3 still leads.
    cluster.runUntil(() => answer !== null, 2000);
    const got = answer as ReadPoint | RequestError | null;
    assert.is(got?.kind, 'trouble', scenario.withLogLines(`${untilMs} ms: ${JSON.stringify(got)}`));
    network.heal();
    scenario.run(1000);
    assert.equal(scenario.verdict(), []);
  }
});

Late('a new leader deduplicates a key that the dead leader appended but did not commit (§8)', () => {
  for (const seed of seeds(4)) {
    const scenario = Scenario.up({ timing: calm, seed });
    const { cluster } = scenario;
    const { network } = cluster;
    const more = { key: { key: 'k', bodyHash: Buffer.alloc(16, 1) }, timeoutMs: 20_000 };
    for (let i = 0; i < 3; i++) assert.is(scenario.written(2).kind, 'done');
    // The write reaches only node 2, whose acknowledgement is lost. Then node 3 dies.
    network.cut(3, 1);
    network.cut(2, 3, { oneWay: true });
    const first = scenario.writeText(3, ['keyed'], more);
    scenario.run(10);
    assert.is(first.answer, null);
    cluster.crash(3);
    network.heal();
    // The client retries at the other nodes, which have no leader now. The next one gets the retries before its barrier commits.
    const at = scenario.now;
    const isMissed = (): boolean => scenario.lines('leader_lost', at).some(({ node }) => node === 2);
    assert.ok(cluster.runUntil(isMissed, 2000));
    const again = [2, 1, 2].map((id) => scenario.writeText(id, ['keyed'], more));
    assert.ok(cluster.runUntil(() => roleOf(scenario, 2) === 'establishing', 5000));
    cluster.disk(1).faults.slowFsyncMs = 60; // Delay the commit of the barrier.
    scenario.run(40);
    assert.is(roleOf(scenario, 2), 'establishing');
    cluster.disk(1).faults.slowFsyncMs = 0;
    assert.is(cluster.settleLeader(2, 10_000), 2);
    assert.ok(cluster.runUntil(() => again.every(({ answer }) => answer !== null), 10_000));
    const ids = again.map(({ answer }) => doneOf(answer).firstId);
    assert.equal(ids, [4, 4, 4], scenario.withLogLines(`seed ${seed}`));
    assert.ok(again.every(({ answer }) => doneOf(answer).repeated));
    assert.is(cluster.messages(2).filter(({ text }) => text === 'keyed').length, 1, 'appended twice');
    cluster.start(3);
    scenario.run(1000);
    assert.equal(scenario.verdict(), [], `seed ${seed}`);
  }
});

Late.run();
