/** What a cluster must do while one node is sick. Each story returns what went wrong. */
import { clockToleranceMs } from '../../../protocol/election/agreedTime.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { jobSteps, step } from '../jobs/queueWorld.ts';
import { type Shape, SickWorld } from './sickWorld.ts';

export interface Sick extends Shape {
  readonly seed: number;
  /** Default: the highest node. */
  readonly victim?: NodeId;
}

function begin({ seed, victim, ...shape }: Sick, more: ClusterOptions = {}) {
  const world = new SickWorld(seed, shape, more);
  const { voters } = world.cluster;
  const sick = victim ?? Math.max(...voters);
  const others = voters.filter((id) => id !== sick);
  const witness = others[0] as NodeId;
  const wrong: string[] = [];
  const check = (holds: boolean, words: string): void => {
    if (!holds) wrong.push(world.scenario.withLogLines(words));
  };
  return {
    world,
    sick,
    witness,
    wrong,
    check,
    checkSickness(cause: string): void {
      check(world.cluster.leader === Math.max(...others), `R100: node ${world.cluster.leader} leads`);
      for (const at of [witness, sick]) {
        const fitness = world.fitnessAt(at, sick);
        const isSeen = fitness.state === 'sick' && fitness.cause === cause;
        check(isSeen, `R100: node ${at} finds node ${sick} ${JSON.stringify(fitness)}`);
      }
    },
    checkReturn(): void {
      const leads = (): boolean => world.cluster.leader === Math.max(...voters);
      const isBack = world.cluster.runUntil(() => leads() && world.fitnessAt(witness, sick).state === 'fit', 80_000);
      check(isBack, `R100: node ${sick} has not recovered`);
      wrong.push(...world.scenario.verdict());
    },
  };
}

/** The clock is wrong by `offMs` from a restart on, or steps while the node runs. */
export async function wrongClock(plan: Sick, offMs: number, when: 'start' | 'step'): Promise<string[]> {
  const { world, sick, witness, wrong, check, checkSickness, checkReturn } = begin(plan);
  const { cluster } = world;
  for (let i = 0; i < 2; i++) world.setTimer(witness, 1_800_000);
  await world.runTimers(witness, 3000);
  if (when === 'start') cluster.kill(sick);
  cluster.jumpWall(sick, offMs);
  if (when === 'start') cluster.start(sick);
  await world.runTimers(witness, 10_000);
  checkSickness('clock');
  const written = world.scenario.written(sick);
  const stampedMs = written.kind === 'done' ? written.physicalSeconds * 1000 : 0;
  check(Math.abs(stampedMs - cluster.trueTime) < 2000, 'R101: a write at the sick node has a wrong time');

  cluster.jumpWall(sick, -offMs);
  await world.runTimers(witness, 5000);
  check(world.fitnessAt(witness, sick).state === 'recovering', `R100: node ${sick} takes no rest`);
  wrong.push(...[...world.earlyTimers, ...world.lateTimers].map((words) => `R101: ${words}`));
  check(world.firedTimers >= 20, `R101: only ${world.firedTimers} timers have fired`);
  checkReturn();
  return wrong;
}

/** Each write to the disk takes `writeMs`. From ten seconds on, that counts as hanging. */
export function slowDisk(plan: Sick, writeMs: number): string[] {
  const { world, sick, witness, wrong, check, checkSickness, checkReturn } = begin(plan);
  const { cluster } = world;
  // A healthy cluster's speed depends on where its leader is.
  const heir = Math.max(...cluster.voters.filter((id) => id !== sick));
  const healthyMs = world.writeFor(heir, 6000);
  cluster.disk(sick).faults.slowFsyncMs = writeMs;
  const sickMs = world.writeFor(heir, 15_000);
  // Across regions, the nearest majority may have included the sick node.
  const allowedMs = 2 * healthyMs + (plan.inRegions ? 300 : 1);
  check(sickMs <= allowedMs, `R100: after 15 s, a write takes ${sickMs} ms instead of ${healthyMs}`);
  checkSickness(writeMs >= 10_000 ? 'hungDisk' : 'slowDisk');
  cluster.disk(sick).faults.slowFsyncMs = 0;
  world.writeFor(witness, Math.max(10_000, writeMs));
  checkReturn();
  return wrong;
}

/** The node's reads hang, while its writes work. */
export function hangingReads(plan: Sick): string[] {
  const { world, sick, witness, wrong, checkSickness, checkReturn } = begin(plan);
  const { cluster } = world;
  world.fill(); // The first messages are then only on the disk.
  world.writeFor(witness, 1000);
  cluster.disk(sick).faults.slowReadMs = 15_000;
  cluster.readHistory(sick, { type: 'messages.read', afterId: 0, maxBytes: 1024, reply: () => undefined });
  world.writeFor(witness, 10_000);
  checkSickness('hungDisk');
  cluster.disk(sick).faults.slowReadMs = 0;
  checkReturn();
  return wrong;
}

/** The node's wall clock and monotonic clock both run at `rate`, while one of three voters is down. */
export async function driftingClock(seed: number, victim: NodeId, rate: number): Promise<string[]> {
  const rates = new Map([[victim, rate]]);
  const { world, wrong, check } = begin({ seed }, { clockRates: rates, wallRates: rates });
  const { cluster } = world;
  const checkDisagreement = (): void => {
    for (const id of [1, 3])
      check(cluster.node(id).facade.status().clocksApartMs !== null, `R101: node ${id} finds that the clocks agree`);
  };
  cluster.kill(2);
  for (let i = 0; i < 4; i++) world.setTimer(1, 50_000);
  await world.runTimers(1, 60_000, 4000, 5000);
  checkDisagreement();
  // A node that restarts must not take the other's word for the time.
  cluster.kill(1);
  cluster.start(1);
  await world.run(5000);
  await world.runTimers(1, 10_000, 4000, 5000);
  checkDisagreement();
  wrong.push(...world.timersEarlierThan(clockToleranceMs).map((words) => `R101: ${words}`));
  check(world.firedTimers >= 10, `R101: only ${world.firedTimers} timers have fired`);

  cluster.start(2);
  await world.run(5000);
  const fitness = world.fitnessAt(2, victim);
  check(fitness.state === 'sick' && fitness.cause === 'clock', `R100: node ${victim} is ${JSON.stringify(fitness)}`);
  return wrong;
}

/** The node crashes every 20 s, or pauses for `pauseMs` every 25 s. */
export function unsteadyNode(plan: Sick, forMs: number, pauseMs?: number): string[] {
  const { world, sick, witness, wrong, check } = begin(plan);
  const { cluster, scenario } = world;
  const since = scenario.now;
  scenario.writeAlways(500);
  while (scenario.now < since + forMs) {
    if (pauseMs === undefined) cluster.kill(sick);
    else cluster.pause(sick);
    cluster.run(pauseMs ?? 1000);
    if (pauseMs === undefined) cluster.start(sick);
    else cluster.resume(sick);
    cluster.run(pauseMs === undefined ? 19_000 : 25_000 - pauseMs);
  }
  const changes = world.changesSince(since);
  check(changes <= 4, `R100: the leader has changed ${changes} times`);
  const fitness = world.fitnessAt(witness, sick);
  // A short pause is a failure only if it costs the node the lead.
  if (changes > 0 || pauseMs === undefined)
    check(fitness.state === 'sick', `R100: node ${sick} is ${JSON.stringify(fitness)}`);
  return [...wrong, ...scenario.verdict()];
}

/** Two workers hold a job each. One dies, and the other renews, while the lead changes every `termMs`. */
export async function leasesThroughFailovers(plan: Sick, termMs: number): Promise<string[]> {
  const { world, wrong, check } = begin(plan);
  const { cluster, scenario } = world;
  await world.declare();
  for (const id of ['dead', 'living']) await world.ask(...jobSteps(id, id));
  const [dead, living] = [(await world.claim())!, (await world.claim())!];
  const { leaseMs, id: group } = world.group.row;
  const receipt = { stream: living.stream, lease: living.lease!.number, offset: living.offset, count: living.count };
  const isHeld = ({ stream, lease }: typeof dead): boolean =>
    world.group.held.get(stream)?.lease?.number === lease?.number;
  const since = scenario.now;
  let endedAt = Number.POSITIVE_INFINITY;
  let down: NodeId | null = null;
  for (let ms = 1000; ms <= 2 * leaseMs; ms += 1000) {
    await world.run(1000);
    if (down !== null) cluster.start(down);
    down = null;
    if (ms % (leaseMs / 3) === 0) await world.ask(step({ kind: 'renew', group, receipt }));
    if (!isHeld(dead)) endedAt = Math.min(endedAt, scenario.now);
    // The calls go to node 1, which therefore stays up.
    if (ms % termMs === 0 && cluster.leader !== 1) down = cluster.leader;
    if (down !== null) cluster.kill(down);
  }
  check(world.changesSince(since) >= 3, 'the lead has hardly changed');
  check(endedAt - since >= leaseMs - 100, 'R58: a lease has ended early');
  check(endedAt - since <= (4 / 3) * leaseMs + 3000, `R58: a dead worker's lease has lasted ${endedAt - since} ms`);
  check(isHeld(living), 'R58: a living worker has lost its lease');
  return wrong;
}

/** A worker renews its lease under one leader for longer than the lease lasts. Then that leader is cut off, and returns. */
export async function leaseAtReturningLeader(plan: Sick): Promise<string[]> {
  const { world, sick: leader, wrong, check } = begin(plan);
  const { cluster, scenario } = world;
  await world.declare();
  await world.ask(...jobSteps('long', 'long'));
  const { stream, lease, offset, count } = (await world.claim())!;
  const { leaseMs, id: group } = world.group.row;
  for (let i = 0; i < 4; i++) {
    await world.run(leaseMs / 3);
    await world.ask(step({ kind: 'renew', group, receipt: { stream, lease: lease!.number, offset, count } }));
  }
  const renewedAt = scenario.now;
  cluster.network.isolate(leader);
  await world.run(2000);
  cluster.network.heal();
  await world.run(renewedAt + leaseMs - 1000 - scenario.now);
  check(cluster.leader === leader && world.changesSince(renewedAt) >= 2, 'the leader has not left and returned');
  check(world.group.held.get(stream)?.lease?.number === lease!.number, 'R58: a renewed lease has ended early');
  return wrong;
}
