/** Scripted scenarios, like those in directed.ts, about deposed leaders and logs that must not win an election. */
import type { ReadPoint, RequestError } from '../../../actors/facade.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';
import { end } from './directed.ts';

/** Timing that prevents leadership transfers during a scenario. */
const calm = { ...defaultTiming, stableMs: 60_000 };

/** Starts a linearizable read. The returned function records a violation if the read ended before the id `known`. */
function readsNewest({ cluster }: Scenario, at: NodeId, known: number): () => void {
  let answer: ReadPoint | RequestError | null = null;
  cluster.readPoint(at, { linearizable: true, timeoutMs: 300 }, (given) => {
    answer = given;
  });
  return () => {
    const given = answer as ReadPoint | RequestError | null;
    if (given?.kind === 'ready' && given.lastId < known)
      cluster.violations.push(`H12: a linearizable read ends at ${given.lastId}; ${known} was known before it began`);
  };
}
const idOf = (scenario: Scenario, at: NodeId): number => {
  const written = scenario.written(at);
  return written.kind === 'done' ? written.firstId : 0;
};

/**
 * Leader 3 is partitioned and 2 is elected. Node 3 does not know that yet, and gets a linearizable read. Only then does it
 * receive the frames that 1 sent before the election.
 */
export const deposedReads = (seed: number): readonly string[] => {
  const scenario = Scenario.up({ timing: calm, seed });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(3);
  scenario.run(200 + seed);
  for (const id of [1, 2]) network.cut(3, id);
  cluster.settleLeader(2, 5000);
  const judge = readsNewest(scenario, 3, idOf(scenario, 2));
  scenario.run(2);
  network.heal(1, 3, { oneWay: true });
  scenario.run(400);
  judge();
  return end(scenario);
};

/** Follower 2 commits a write before the leader does (R8a), and acknowledges it. Then 1 makes a linearizable read. */
export const toldAhead = (seed: number): readonly string[] => {
  const scenario = Scenario.up({ timing: calm, seed });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(2);
  scenario.run(200 + seed);
  network.cut(3, 1, { oneWay: true });
  const write = scenario.write(2);
  scenario.run(0.4);
  network.cut(2, 3, { oneWay: true });
  cluster.runUntil(() => write.answer !== null, 50);
  const known = write.answer?.kind === 'done' ? write.answer.firstId : 0;
  const judge = readsNewest(scenario, 1, known);
  scenario.run(2);
  network.heal(3, 1, { oneWay: true });
  scenario.run(400);
  judge();
  return end(scenario);
};

/** Leader 3 is partitioned with entries in flight. They reach 1 after it has promised 2, but before 2 has appended anything. */
export const lateAppends = (seed: number): readonly string[] => {
  let hasPromised = false;
  const spoke = (id: NodeId, _: NodeId, what: string): void => {
    if (id === 1 && what === 'promise') hasPromised = true;
  };
  const scenario = Scenario.up({ timing: calm, seed, watch: { spoke } });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(3);
  scenario.run(200 + seed);
  hasPromised = false;
  for (const id of [1, 2]) network.cut(3, id);
  for (let i = 0; i < 5; i++) scenario.write(3, { timeoutMs: 1000 });
  cluster.runUntil(() => hasPromised, 5000);
  network.cut(2, 1, { oneWay: true });
  network.heal(3, 1);
  scenario.run(100);
  return end(scenario);
};

/** Leader 3 appends a long tail in isolation, while 2 commits a few entries. Then 2 dies and 3 returns. */
export const longTail = (seed: number): readonly string[] => {
  const scenario = Scenario.up({ timing: calm, seed });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(3);
  scenario.run(200 + seed);
  for (const id of [1, 2]) network.cut(3, id);
  for (let i = 0; i < 12; i++) {
    scenario.write(3, { timeoutMs: 60 });
    scenario.run(3);
  }
  cluster.settleLeader(2, 5000);
  scenario.written(2);
  cluster.crash(3);
  scenario.written(1);
  cluster.crash(2);
  network.heal();
  cluster.start(3);
  cluster.settleLeader(3, 5000);
  scenario.run(500);
  return end(scenario);
};

/** Node 1 is down while 2 and 3 write. Both stop, a bit flips in an old segment of 2, and only 1 and 2 restart. */
export const rottenVoter = (seed: number): readonly string[] => {
  const scenario = Scenario.up({ timing: calm, seed, segmentBytes: 16 * 1024, tailBytes: 4096 });
  const { cluster } = scenario;
  scenario.written(3);
  cluster.kill(1);
  for (let i = 0; i < 30; i++) scenario.written(3, {}, 50);
  for (const id of [2, 3]) cluster.kill(id);
  cluster.disk(2).flip('segment-0000000001', 8000 + seed);
  cluster.disk(2).wipeSummaries();
  cluster.start(1, 2);
  cluster.settleLeader(undefined, 5000);
  scenario.run(500);
  return end(scenario);
};
