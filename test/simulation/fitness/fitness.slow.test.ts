import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { keptAppend } from '../../../database/schema/requests.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { endsOf, heavy, isSoak, sampled, seeds } from '../../support/seeds.ts';
import { step } from '../jobs/queueWorld.ts';
import { SickWorld } from './sickWorld.ts';
import {
  driftingClock,
  hangingReads,
  leaseAtReturningLeader,
  leasesThroughFailovers,
  type Sick,
  slowDisk,
  unsteadyNode,
  wrongClock,
} from './stories.ts';

const Fitness = sampled(suite('a sick node'), 3);

const hour = 3_600_000;
const year = 365 * 24 * hour;
const unsteadyForMs = isSoak ? 600_000 : 150_000;

function assertNone(wrong: readonly string[], plan: object = {}): void {
  assert.is(wrong.length, 0, `${JSON.stringify(plan)}: ${wrong.slice(0, 2).join('\n')}`);
}

/** Any size, rank and distance. */
function planOf(random: SeededRandom, seed: number): Sick {
  const size = random.pick([3, 3, 5, 7]);
  const victim = random.chance(0.6) ? size : 1 + random.int(size);
  return { seed, size, victim, inRegions: random.chance(0.4) };
}
const drawn = (name: string, count: number) =>
  seeds(count).map((seed) => {
    const random = new SeededRandom(`${name} ${seed}`);
    return { plan: planOf(random, seed), random };
  });

Fitness('moves no timer with a wrong clock, and gives up the lead (R100, R101)', async () => {
  assertNone(await wrongClock({ seed: 1 }, 2 * hour, 'start'));
  assertNone(await wrongClock({ seed: 2 }, year, 'step'));
  assertNone(await wrongClock({ seed: 3, size: 5, inRegions: true }, -5 * 60_000, 'step'));
  for (const { plan, random } of drawn('clock', 60)) {
    const offMs = random.pick([-1, 1]) * random.pick([120_000, 2 * hour, year]);
    assertNone(await wrongClock(plan, offMs, random.pick(['start', 'step'] as const)), { ...plan, offMs });
  }
});

Fitness('is outvoted by the clock that continues the agreed time, if only two nodes are up (R101)', async () => {
  for (const when of ['step', 'start']) {
    const world = new SickWorld(1);
    const { cluster } = world;
    cluster.kill(2);
    await world.runTimers(1, 5000);
    if (when === 'start') cluster.kill(3);
    cluster.jumpWall(3, 2 * hour);
    if (when === 'start') cluster.start(3);
    await world.runTimers(1, 12_000);
    assert.equal([...world.earlyTimers, ...world.lateTimers], [], when);
    assert.is(cluster.leader, 1, when);
  }
});

Fitness('fires no timer early if nothing tells which of two clocks is right (R101)', async () => {
  for (const offMs of [hour, -hour]) {
    const world = new SickWorld(1);
    const { cluster } = world;
    for (let i = 0; i < 2; i++) world.setTimer(1, 1_800_000);
    await world.runTimers(1, 1000);
    for (const id of cluster.voters) cluster.kill(id);
    cluster.jumpWall(3, offMs);
    cluster.start(1, 3);
    cluster.settleLeader(3);
    await world.runTimers(1, 8000);
    assert.equal(world.earlyTimers, []);
    assert.ok(Math.abs(cluster.node(1).facade.status().clocksApartMs! - hour) < 1000);
  }
});

Fitness('fires no timer early if one of two clocks drifts, and says that they disagree (R101)', async () => {
  assertNone(await driftingClock(2, 3, 1.05));
  for (const seed of seeds(20)) {
    const random = new SeededRandom(`drift ${seed}`);
    const victim = random.pick([1, 3]);
    const rate = random.pick([0.9, 0.95, 1.05, 1.1]);
    assertNone(await driftingClock(seed, victim, rate), { seed, victim, rate });
  }
});

Fitness('stops no schedule and stores no future time while nothing tells which clock is right (R101)', async () => {
  for (const offMs of [year, -year]) {
    const world = new SickWorld(1);
    const { cluster } = world;
    const timers = [{ name: 't', value: '1', ms: 0, isDelay: false, schedule: { everyMs: 1000 } }];
    await world.ask(step(keptAppend('runs', { timers })));
    for (const id of cluster.voters) cluster.kill(id);
    cluster.jumpWall(3, offMs);
    cluster.start(1, 3);
    await world.run(6000);
    const written = await world.until(world.write(3, [step(keptAppend('during'), 1)]));
    const head = written.kind === 'done' ? written.steps?.[0]?.head : undefined;
    assert.ok(head?.kind === 'append' && Math.abs(head.time - cluster.trueTime) < 1000, 'the stored time is wrong');
    cluster.start(2);
    await world.run(3000);
    const before = world.table.named('runs')!.count;
    await world.run(5000);
    assert.is(world.table.named('runs')!.count - before, 5);
  }
});

Fitness(
  "takes a jump of a majority's clocks for the new time, and blames nobody if all have jumped (R101)",
  async () => {
    const world = new SickWorld(1);
    const { cluster, scenario } = world;
    world.setTimer(1, 1_800_000);
    await world.run(500);
    const since = scenario.now;
    for (const id of cluster.voters) {
      cluster.jumpWall(id, hour);
      await world.run(200);
    }
    await world.run(5000);
    assert.is(world.table.named('timers/0')?.count, 1);
    assert.equal([scenario.lines('node_sick'), world.changesSince(since)], [[], 0]);
  },
);

heavy(Fitness)('gives up the lead with a slow or hanging disk, and holds up no write (R100)', () => {
  for (const writeMs of endsOf([200, 700, 45_000])) assertNone(slowDisk({ seed: 1 }, writeMs), { writeMs });
  assertNone(slowDisk({ seed: 1, victim: 1 }, 45_000));
  for (const { plan, random } of drawn('disk', 60)) {
    const writeMs = random.pick([200, 700, 45_000]);
    assertNone(slowDisk(plan, writeMs), { ...plan, writeMs });
  }
});

Fitness('is nobody if all disks are equally slow (R100)', () => {
  const world = new SickWorld(1, {}, { writeMs: [150, 250] });
  const since = world.scenario.now;
  world.writeFor(1, 20_000);
  assert.equal([world.scenario.lines('node_sick'), world.changesSince(since)], [[], 0]);
});

Fitness('gives up the lead if its reads hang, although its writes work (R100)', () => {
  assertNone(hangingReads({ seed: 1 }));
  for (const { plan } of isSoak ? drawn('reads', 20) : []) assertNone(hangingReads(plan), plan);
});

Fitness('leads if no fit node can (R100)', async () => {
  const world = new SickWorld(1, { size: 5 });
  const { cluster } = world;
  cluster.jumpWall(5, hour);
  await world.runTimers(1, 6000);
  assert.is(cluster.leader, 4);
  // From now on, only the sick node reaches a majority.
  for (const from of [1, 2, 3]) for (let to = from + 1; to <= 4; to++) cluster.network.cut(from, to);
  await world.runTimers(5, 10_000);
  assert.equal([cluster.leader, world.fitnessAt(5, 5).state, world.earlyTimers], [5, 'sick', []]);
});

Fitness('stays a follower while it keeps crashing or pausing (R100)', () => {
  for (const pauseMs of endsOf([undefined, 600, 3000]))
    assertNone(unsteadyNode({ seed: 1 }, unsteadyForMs, pauseMs), { pauseMs });
  for (const { plan, random } of isSoak ? drawn('unsteady', 12) : [])
    assertNone(unsteadyNode(plan, unsteadyForMs, random.pick([undefined, 600, 3000])), plan);
});

Fitness('is called sick if it keeps crashing, although it has never led (R100)', () => {
  assertNone(unsteadyNode({ seed: 1, victim: 2 }, 40_000), {});
});

Fitness('is not one that restarts on purpose, however often (R100)', () => {
  const { cluster, scenario } = new SickWorld(1);
  for (let round = 0; round < 4; round++) {
    cluster.stop(3);
    cluster.runUntil(() => !cluster.isUp(3));
    cluster.start(3);
    scenario.waitFor(() => cluster.leader === 3, 4000, `round ${round}: node 3 has to rest`);
    cluster.run(3000);
  }
});

Fitness('is not a follower that stops on purpose between two heartbeats (R100)', () => {
  const world = new SickWorld(1);
  const { cluster } = world;
  for (let round = 0; round < 4; round++) {
    cluster.stop(1);
    cluster.runUntil(() => !cluster.isUp(1));
    cluster.start(1);
    cluster.run(3010);
  }
  assert.not.match(world.scenario.withLogLines(''), 'node_sick');
});

Fitness('is not one whose pauses grow slowly, because the timeout grows with them (R102)', () => {
  const world = new SickWorld(1);
  const { cluster, scenario } = world;
  const since = scenario.now;
  scenario.writeAlways(100);
  for (let pauseMs = 150; pauseMs < 1000; pauseMs *= 1.2)
    for (const id of cluster.voters) {
      cluster.pause(id);
      cluster.run(pauseMs);
      cluster.resume(id);
      cluster.run(2000);
    }
  assert.equal(scenario.leaders(since), [], scenario.withLogLines('there was an election'));
});

Fitness("renews no dead worker's lease by its failovers, and ends no living worker's (R58)", async () => {
  for (const seed of seeds(5)) assertNone(await leasesThroughFailovers({ seed, size: 5 }, 9000), { seed });
});

Fitness('counts the renewals that it has granted itself, when it leads again (R58)', async () => {
  for (const seed of seeds(5)) assertNone(await leaseAtReturningLeader({ seed, size: 3 }), { seed });
});

Fitness.run();
