/**
 * Cuts the power of all nodes at a chosen kind of moment. One seed decides what is in flight, the microsecond at which each node
 * stops, which dirty sectors are lost, whether the power fails again during recovery, and which responses clients have received
 * by then.
 *
 * Afterwards every node must be able to vote, no acknowledged write may be lost, and no torn write may be mistaken for damage
 * (R-D3). A cluster that stays down out of excess caution would be as bad as one that loses data.
 */

import { defaultTiming } from '../../protocol/election/timing.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import { Scenario } from './scenario.ts';
import { SeededRandom } from './seededRandom.ts';

/** The moments at which the power can be cut. */
export const moments = ['in writes', 'in a change of segment', 'in an election', 'in the formation'] as const;
export type Moment = (typeof moments)[number];

const voters: readonly NodeId[] = [1, 2, 3];
const timing = { ...defaultTiming, stableMs: 60_000 };

export interface PowerCut {
  readonly cuts: number;
  readonly acknowledged: number;
  /** How many recoveries found a torn write. */
  readonly torn: number;
  readonly wrong: readonly string[];
}

/** Runs until a random microsecond, then cuts the power of all nodes, either at once or in quick succession. */
function cutAll({ cluster }: Scenario, random: SeededRandom, withinMs: number): void {
  cluster.run(random.between(0, withinMs));
  const apartMs = random.pick([0, 0, 0.05, 0.4, 3]);
  for (const id of random.shuffle(voters)) {
    cluster.crash(id);
    cluster.run(apartMs * random.next());
  }
}

function someWrites(scenario: Scenario, random: SeededRandom, rounds: number, bytes: number): void {
  for (let i = 0; i < rounds; i++) {
    for (let k = random.int(4); k >= 0; k--) {
      const at = random.pick(voters);
      const texts = Array.from(
        { length: 1 + random.int(3) },
        (_, n) => `${i} ${k} ${n} ${'x'.repeat(random.int(bytes))}`,
      );
      if (scenario.cluster.isUp(at))
        scenario.writeText(
          at,
          texts.map((text) => `${scenario.told.length} ${text}`),
        );
    }
    scenario.run(random.between(0, 1.5));
    // Writes that wait for a leader end up in one group commit, which must fit into a segment.
    if (i % 3 === 2) scenario.cluster.runUntil(() => scenario.told.every(({ answer }) => answer !== null), 500);
  }
}

/**
 * Writes faster than the disks can follow, so that a follower's next write is a group of frames that can lose any of its sectors.
 */
function burst(scenario: Scenario, random: SeededRandom): void {
  for (let i = 8 + random.int(12); i > 0; i--) {
    const at = random.chance(0.7) ? 3 : random.pick(voters);
    if (scenario.cluster.isUp(at)) scenario.writeText(at, [`${scenario.told.length} ${'x'.repeat(random.int(1500))}`]);
    scenario.run(random.between(0, 1.5));
  }
}

/** Cuts the power while at least one disk is in the middle of a group commit. */
function cutInWrite(scenario: Scenario, random: SeededRandom): void {
  const { cluster } = scenario;
  const isWriting = (): boolean => voters.some((id) => cluster.disk(id).isWriting('segment-'));
  do {
    burst(scenario, random);
    cluster.run(random.between(0, 3));
  } while (!cluster.runUntil(isWriting, 3));
  cutAll(scenario, random, 0);
}

export function runPowerCut(moment: Moment, seed: number): PowerCut {
  const random = new SeededRandom(`power cut ${moment} ${seed}`);
  const segmentBytes = moment === 'in a change of segment' ? 56 * 1024 : 64 * 1024;
  const scenario = new Scenario({ seed, timing, segmentBytes, tailBytes: 4096, writeMs: [0.3, 3] });
  const { cluster } = scenario;
  cluster.start();
  if (moment === 'in the formation') {
    cluster.run(random.between(0, 60));
    cutAll(scenario, random, 60);
  } else {
    if (cluster.settleLeader(3, 5000) !== 3) throw new Error(scenario.withLogLines(`seed ${seed}: no leader`));
    someWrites(
      scenario,
      random,
      (moment === 'in a change of segment' ? 14 : 4) + random.int(8),
      moment === 'in a change of segment' ? 1400 : 600,
    );
    if (moment === 'in an election') {
      cluster.kill(3);
      cutAll(scenario, random, 400);
    } else cutInWrite(scenario, random);
  }
  // Recovery also writes: the boot number in both slots, zeros after a torn tail, and the last write once more. Mistakes there
  // show up when later writes are torn at the same place.
  let cuts = 1;
  for (; cuts < 4 && random.chance(0.6); cuts++) {
    cluster.start();
    if (random.chance(0.5) && cluster.settleLeader(3, 10_000) === 3) cutInWrite(scenario, random);
    else cutAll(scenario, random, random.pick([4, 12, 40]));
  }
  cluster.start();
  const wrong: string[] = [];
  if (cluster.settleLeader(3, 10_000) !== 3) wrong.push('node 3 does not lead');
  const serve = (): boolean => voters.every((id) => cluster.isUp(id) && cluster.node(id).facade.status().serving);
  if (!cluster.runUntil(serve, 5000)) wrong.push('a node does not serve');
  for (const { node, message } of scenario.lines('log_damaged')) wrong.push(`node ${node}: ${message}`);
  if (wrong.length === 0) wrong.push(...votesOf(scenario));
  if (wrong.length === 0) wrong.push(...scenario.verdict());
  const torn = scenario.lines('log_recovered').filter(({ message }) => message.includes('was interrupted')).length;
  return { cuts, acknowledged: scenario.done().length, torn, wrong: wrong.slice(0, 5) };
}

/** Checks that every node can vote: a write succeeds at each one, and none reports an identity problem. */
function votesOf(scenario: Scenario): readonly string[] {
  const told = voters.map((id) => scenario.write(id));
  scenario.cluster.runUntil(() => told.every(({ answer }) => answer !== null), 5000);
  return voters.flatMap((id, i) => {
    const problem = scenario.cluster.node(id).facade.status().identityTrouble;
    const answer = told[i]?.answer;
    return [
      ...(problem === null ? [] : [`node ${id}: ${problem}`]),
      ...(answer?.kind === 'done' ? [] : [`node ${id} answered ${JSON.stringify(answer)}`]),
    ];
  });
}
