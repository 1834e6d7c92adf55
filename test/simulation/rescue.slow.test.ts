/** Tests disaster recovery, when a majority is lost for good and one log survives (R42). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from '../support/scenario.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { seeds, someOf } from '../support/seeds.ts';
import { order } from './orders.ts';

const Rescue = suite('a rescue');

/** Writes at all three nodes, and then cuts the power of all of them. */
function aDisaster(seed: number): Scenario {
  const scenario = Scenario.up({ seed });
  scenario.writeAlways(5);
  scenario.run(500);
  scenario.stopWriting();
  scenario.run(500);
  for (const id of [3, 2, 1]) scenario.cluster.crash(id);
  return scenario;
}
const idOf = (scenario: Scenario, at: NodeId): number => {
  const written = scenario.written(at);
  return written.kind === 'done' ? written.firstId : 0;
};

Rescue('keeps every message of the surviving log, and lets other nodes join with empty disks', () => {
  const scenario = aDisaster(1);
  const { cluster } = scenario;
  assert.ok(cluster.rescue(1));
  cluster.start(1);
  assert.is(cluster.settleLeader(1), 1);
  assert.is(idOf(scenario, 1), 1_000_000_000);
  for (const id of [4, 5]) {
    cluster.join(id);
    cluster.start(id);
  }
  const isCopied = (): boolean =>
    cluster
      .node(1)
      .facade.cluster()
      .nodes.every(({ missing }) => missing === 0);
  cluster.runUntil(() => isCopied() && cluster.node(1).facade.cluster().nodes.length === 3);
  const voters = [1, 4, 5].map((id) => ({ id }));
  cluster.run(3000);
  assert.equal(order(scenario, 1, { voters }).kind, 'done', scenario.withLogLines('they vote'));
  cluster.kill(1);
  assert.is(cluster.settleLeader(5), 5);
  assert.is(idOf(scenario, 4), 1_000_000_001);
  cluster.start(1);
  assert.equal(scenario.verdict([1, 4, 5]), []);
  for (const id of [1, 4, 5]) assert.ok(cluster.node(id).facade.cluster().rescue, `${id} tells of it`);
});

Rescue('leaves the data directory either unchanged or rescued, whenever the power fails', () => {
  const ends = new Set<boolean>();
  for (const ms of someOf([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])) {
    const scenario = aDisaster(2);
    const { cluster } = scenario;
    cluster.rescue(1, ms);
    // The first start writes the rescue entry. Cut the power during that start too.
    cluster.start(1);
    cluster.run(ms / 2);
    cluster.crash(1);
    cluster.start(1);
    const isRescued = cluster.settleLeader(1, 3000) === 1;
    ends.add(isRescued);
    if (isRescued) assert.is(idOf(scenario, 1), 1_000_000_000);
    else cluster.start(2, 3);
    if (!isRescued) cluster.settleLeader(3);
    assert.equal(scenario.verdict(isRescued ? [1] : [1, 2, 3]), [], `${ms} ms`);
  }
  assert.is(ends.size, 2, 'only one of the two was seen');
});

/** Maps each acknowledged id to its text. */
function textsById({ told }: Scenario, from = 0): ReadonlyMap<number, string> {
  const texts = told.slice(from).flatMap(({ texts, answer }) => {
    const firstId = answer?.kind === 'done' ? answer.firstId : 0;
    return firstId === 0 ? [] : texts.map((text, i) => [firstId + i, text] as const);
  });
  return new Map(texts);
}

Rescue('says so if the folder has lost its end before the first start, for example in an incomplete copy', () => {
  for (let cutAtMs = 0; cutAtMs <= 40; cutAtMs += 8) {
    const scenario = Scenario.up({ segmentBytes: 8192, seed: cutAtMs });
    const { cluster } = scenario;
    for (let i = 0; i < 15; i++) scenario.answerOf(scenario.writeText(3, [`${i} ${'x'.repeat(600)}`]));
    for (const id of cluster.voters) cluster.kill(id);
    assert.ok(cluster.rescue(3));
    const disk = cluster.disk(3);
    for (const name of disk.names) if (name.startsWith('segment') && name !== segmentName(1)) disk.wipe(name);
    cluster.start(3);
    scenario.run(cutAtMs);
    cluster.crash(3);
    cluster.start(3);
    scenario.waitFor(() => cluster.leader === 3, 5000, `the rescue does not finish after ${cutAtMs} ms`);
    assert.match(scenario.lines('log_damaged')[0]?.message ?? '', `${segmentName(2)} is missing`);
  }
});

Rescue('never assigns an id to two messages, whatever the survivor had missed', () => {
  let missed = 0;
  for (const seed of seeds(9)) {
    const scenario = Scenario.up({ seed });
    const { cluster } = scenario;
    const random = new SeededRandom(`rescue ${seed}`);
    const left = random.pick([1, 2, 3]);
    scenario.writeAlways(3);
    scenario.run(200 + random.int(200));
    // The survivor falls behind, and has only some of the writes that the others acknowledge.
    for (const id of [1, 2, 3]) if (id !== left && random.chance(0.7)) cluster.network.cut(id, left);
    scenario.run(random.int(300));
    for (const id of [1, 2, 3]) cluster.crash(id);
    const before = textsById(scenario);
    cluster.network.heal();
    while (!cluster.rescue(left, random.int(20)));
    cluster.start(left);
    cluster.settleLeader(left);
    const had = cluster.messages(left);
    const lastId = had.at(-1)?.id ?? 0;
    for (const { id, text } of had) if (before.has(id)) assert.is(before.get(id), text, `${id} of seed ${seed}`);
    assert.ok(had.every(({ id }, i) => id === i + 1));
    missed += [...before.keys()].filter((id) => id > lastId).length;
    const since = scenario.told.length;
    scenario.run(300);
    const after = textsById(scenario, since);
    assert.ok(after.size > 5, scenario.withLogLines('it goes on'));
    assert.ok([...after.keys()].every((id) => !before.has(id) && id >= 1_000_000_000));
    assert.equal(cluster.violations, []);
  }
  assert.ok(missed > 10, 'nothing was ever lost');
});

Rescue('creates a new cluster, which rejects the abandoned nodes and tells them why', () => {
  const scenario = aDisaster(3);
  const { cluster } = scenario;
  assert.ok(cluster.rescue(1));
  cluster.invariants.becameStranger(2);
  cluster.invariants.becameStranger(3);
  cluster.start(1);
  cluster.settleLeader(1);
  cluster.start(2);
  cluster.run(3000);
  assert.is(cluster.leader, 1);
  assert.is(cluster.node(1).facade.status().identityTrouble, null);
  const told = cluster.lines.filter(({ message }) => message.includes('was rescued without'));
  assert.ok(
    told.some(({ node }) => node === 2) && told.some(({ node }) => node === 1),
    scenario.withLogLines('both know'),
  );
  assert.equal(scenario.verdict([1]), []);
});

Rescue('differs from a restore, which starts and continues with the ids of its backup', () => {
  const scenario = Scenario.up({ seed: 4 });
  const { cluster } = scenario;
  for (const _ of [1, 2]) assert.is(order(scenario, 2, { next_id: 500 }).kind, 'done');
  assert.is(idOf(scenario, 1), 500);
  assert.is(order(scenario, 3, { next_id: 502 }).kind, 'refused');
  assert.is(order(scenario, 3, { next_id: 2_000_000 }).kind, 'done');
  assert.is(idOf(scenario, 1), 2_000_000);
  cluster.kill(2);
  cluster.start(2);
  cluster.run(2000);
  assert.equal(scenario.verdict(), []);
  assert.is(cluster.node(2).facade.cluster().rescue, null);
});

Rescue('differs from a restore, whose ids can pass 2³¹ and leap by 2³² within one segment', () => {
  const scenario = Scenario.up({ seed: 4, segmentBytes: 2 * 1024 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  const write = (count: number): number[] =>
    Array.from({ length: count }, () => {
      const answer = scenario.answerOf(scenario.writeText(1, [`${cluster.clock.now()}`.padEnd(40_000)]), 1000);
      return answer.kind === 'done' ? answer.firstId : 0;
    });
  const firstReadFrom = (id: number): number | undefined => cluster.messages(1, id).find((each) => each.id >= id)?.id;
  assert.is(order(scenario, 2, { next_id: 2 ** 31 - 2 }).kind, 'done');
  const ids = write(6);
  assert.is(order(scenario, 2, { next_id: 2 ** 32 + 2 ** 31 }).kind, 'done');
  ids.push(...write(6));
  assert.equal(ids.map(firstReadFrom), ids);
  // Once the segment is full, a node that restarts takes its index from the summary.
  write(60);
  cluster.run(10_000);
  cluster.kill(1);
  cluster.start(1);
  cluster.run(2000);
  assert.equal(ids.map(firstReadFrom), ids);
});

Rescue('differs from a restore, whose leap in Lamport time reaches a node that was down, and outlives restarts', () => {
  const scenario = Scenario.up({ seed: 4 });
  const { cluster } = scenario;
  cluster.kill(1);
  for (const _ of [1, 2]) assert.is(order(scenario, 2, { first_offset: 1e12 }).kind, 'done');
  for (const id of [2, 3]) cluster.kill(id);
  for (const id of [1, 2, 3]) cluster.start(id);
  cluster.run(2000);
  assert.is(idOf(scenario, 1), 1);
  const view = cluster.node(1).facade.streams.view();
  assert.ok(view.kind === 'view' && view.commit > 1e12);
  assert.equal(scenario.verdict(), []);
});

Rescue.run();
