/**
 * Scripted scenarios that lead straight to the critical moment for one rule, which random faults rarely hit. Each also runs
 * against the real code, which must pass. The seed varies the timing.
 */
import type { AppendRequest } from '../../../actors/facade.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { Scenario } from '../../support/scenario.ts';

type Script = (seed: number) => readonly string[];

/** Timing that prevents leadership transfers during a scenario. */
const calm = { ...defaultTiming, stableMs: 60_000 };

export function end(scenario: Scenario): readonly string[] {
  scenario.healAll();
  scenario.cluster.settleLeader(undefined, 20_000);
  return scenario.verdict();
}
const lastIndexOf = ({ cluster }: Scenario, id: NodeId): number => cluster.node(id).facade.status().lastIndex;
const commitOf = ({ cluster }: Scenario, id: NodeId): number => cluster.node(id).facade.status().commitIndex;

/**
 * Figure 8 of the Raft paper, with three nodes. Leader 3 dies with x only on its own disk. Node 2 is elected, and dies with its
 * barrier only on its own disk. Node 3 returns and replicates x to 1, which makes a majority. Both die, and 2 returns without x.
 */
export const figure8: Script = (seed) => {
  const scenario = Scenario.up({ timing: calm, seed, segmentBytes: 4 * 1024 * 1024 });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.run(200 + seed);
  for (const id of [1, 2]) network.cut(3, id);
  // x fills a send window, so nothing after it is sent until it is acknowledged.
  scenario.writeText(3, [`x ${'x'.repeat(1_200_000)}`], { timeoutMs: 60_000 });
  scenario.run(30);
  const x = lastIndexOf(scenario, 3);
  cluster.crash(3);
  const votes = (): boolean => cluster.node(2).root.system.get('election').getSnapshot().matches('inOffice');
  cluster.runUntil(votes, 5000);
  network.cut(2, 1, { oneWay: true });
  scenario.run(10);
  cluster.crash(2);
  // The frames that 2 has sent remain blocked.
  network.heal(1, 3);
  // Restart both nodes, so that the higher one is elected.
  cluster.kill(1);
  cluster.start(1, 3);
  const hasCommitted = (id: NodeId): boolean => cluster.isUp(id) && cluster.serves(id) && commitOf(scenario, id) >= x;
  cluster.runUntil(() => hasCommitted(3) || hasCommitted(1), 10_000);
  cluster.crash(3);
  cluster.crash(1);
  cluster.start(1, 2);
  network.heal();
  cluster.settleLeader(undefined, 10_000);
  scenario.run(300);
  return end(scenario);
};

/**
 * A client misses the response to its write, while other clients write with keys as fast as they are allowed to. It retries at a
 * new leader within the guaranteed deduplication window. Long after that window it retries again, this time with `keySince`.
 */
export const keyAgain: Script = (seed) => {
  const keyMemory = { volumes: 5, marks: 16, lastMs: 2000 };
  const scenario = Scenario.up({ timing: calm, seed, keyMemory });
  const { cluster } = scenario;
  const keyed = (name: string): Partial<AppendRequest> => ({ key: { key: name, bodyHash: Buffer.alloc(16) } });
  let others = 0;
  const othersWrite = (until: number): void => {
    while (scenario.now < until) {
      scenario.written(1, keyed(`other ${++others} x`));
      scenario.run(5);
    }
  };
  const before = scenario.written(1);
  const keySince = before.kind === 'done' ? before.firstLamport : 0;
  const first = scenario.now;
  scenario.writeText(1, ['again'], keyed('k'));
  othersWrite(first + 500);
  cluster.crash(3);
  cluster.settleLeader(2, 5000);
  othersWrite(first + 1500);
  scenario.writeText(1, ['again'], { ...keyed('k'), timeoutMs: 300 });
  othersWrite(first + 8000);
  scenario.writeText(1, ['again'], { ...keyed('k'), keySince });
  return end(scenario);
};

/** A write is retried after its message was trimmed, at nodes that have restarted from the retained log. */
export const keyOfGone: Script = (seed) => {
  const scenario = Scenario.up({ timing: calm, seed, segmentBytes: 16 * 1024, tailBytes: 4096 });
  const keyed = { key: { key: 'k', bodyHash: Buffer.alloc(16) } };
  scenario.writeText(1, ['again'], keyed);
  for (let i = 0; i < 40; i++) scenario.written(2, {}, 50);
  scenario.ordered(3, { first_id: 1800 + (seed % 100) });
  scenario.run(1000);
  for (const id of scenario.cluster.voters) scenario.cluster.kill(id);
  scenario.healAll();
  scenario.cluster.settleLeader(undefined, 20_000);
  scenario.writeText(1, ['again'], keyed);
  return end(scenario);
};

/**
 * Leader 5 of five reaches only node 1, whose ACKs are delayed. Node 4 is elected, 5 follows it, and 4 dies. Node 5 leads again
 * and appends an entry that only 2 receives. Now the old ACKs arrive, with indexes beyond the current end of the log.
 */
export const lateAcks: Script = (seed) => {
  const scenario = Scenario.up({ timing: calm, seed, voters: [1, 2, 3, 4, 5] });
  const { cluster } = scenario;
  const { network } = cluster;
  scenario.written(1);
  for (const id of [2, 3, 4]) for (const alone of [1, 5]) network.cut(id, alone);
  network.cut(1, 5, { oneWay: true });
  for (let i = 0; i < 12 + (seed % 4); i++) {
    scenario.write(5, { timeoutMs: 60 }); // A short timeout, so that the write is not resent.
    scenario.run(3);
  }
  network.cut(5, 1, { oneWay: true });
  cluster.settleLeader(4, 2000);
  for (const id of [2, 3, 4]) network.heal(id, 5);
  scenario.run(300);
  cluster.crash(4);
  cluster.settleLeader(5, 2000);
  cluster.crash(3);
  scenario.write(2, { timeoutMs: 60_000 });
  scenario.run(10);
  network.heal(1, 5);
  scenario.run(50);
  return end(scenario);
};
