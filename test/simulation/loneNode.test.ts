/** A node without peers goes idle (R104). It must still do everything in time, and notice what goes wrong. */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { slackMsOf } from '../../database/decide/streams/expiry.ts';
import { finishGraceMs } from '../../database/schema/finish.ts';
import { defaultTiming } from '../../protocol/election/timing.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { append } from '../support/streamWorld.ts';
import { ifMissing, World } from './namedStreamsWorld.ts';

const Lone = suite('a node without peers');

const { heartbeatMs } = defaultTiming;
const finished = (name: string, keepSeconds: number | null, keepStreams: number | null = null) =>
  append(name, { ifMissing, finish: { keepSeconds, keepStreams } }, '1');
const withTimer = (name: string, ms: number) =>
  append(name, { ifMissing, ttlSeconds: 86_400, timers: [{ name: 'timer', value: '1', ms, isDelay: true }] });
const hasFired = (world: World, name: string): boolean => world.view(1).table.named(name)?.count === 1;
const isGone = (world: World, name: string): boolean => !world.view(1).table.named(name);

function aLoneNode(): World {
  const world = new World(1, { voters: [1] });
  world.cluster.run(5_000);
  return world;
}

function msUntil({ cluster }: World, holds: () => boolean): number {
  const since = cluster.clock.now();
  assert.ok(cluster.runUntil(holds, 60_000), 'it never happened');
  return cluster.clock.now() - since;
}

Lone('fires four timers a second at most, and writes nothing, while it is idle', async () => {
  const world = aLoneNode();
  const { cluster } = world;
  await world.written(1, finished('jobs/done', 3_600), withTimer('later', 3_600_000));
  cluster.run(20_000);
  const { fired } = cluster.clock;
  const { lastIndex } = cluster.node(1).facade.status();
  cluster.run(100_000);
  // The count includes the simulated disk's answers.
  assert.ok(cluster.clock.fired - fired <= 400, `${cluster.clock.fired - fired} timers have fired in 100 s`);
  assert.is(cluster.node(1).facade.status().lastIndex, lastIndex);
});

Lone('fires timers and expires streams without waiting for a heartbeat', async () => {
  const world = aLoneNode();
  const random = new SeededRandom(1);
  const isPunctual = (what: string, ms: number, holds: () => boolean): void => {
    const lateMs = msUntil(world, holds) - ms;
    assert.ok(lateMs > -5 && lateMs <= heartbeatMs, `${what} is ${lateMs} ms late`);
  };
  const pause = (): void => world.cluster.run(1_000 + 1_000 * random.next());
  for (let i = 0; i < 10; i++) {
    const ms = Math.round(100 + 3_000 * random.next());
    await world.written(1, withTimer(`timer/${i}`, ms));
    isPunctual('a timer', ms, () => hasFired(world, `timer/${i}`));
    pause();
    await world.written(1, append('brief', { ifMissing, ttlSeconds: 2 }));
    isPunctual('a time to live', 2_000 + slackMsOf(2), () => isGone(world, 'brief'));
    pause();
    await world.written(1, finished('aged', 0));
    isPunctual('an age limit', finishGraceMs, () => isGone(world, 'aged'));
    pause();
    await world.written(1, finished(`counted${i}/old`, null, 1), finished(`counted${i}/new`, null, 1));
    isPunctual('a count limit', finishGraceMs, () => isGone(world, `counted${i}/old`));
    pause();
  }
});

Lone('notices a step of its clock within a second', async () => {
  const world = aLoneNode();
  await world.written(1, withTimer('later', 3_600_000));
  world.cluster.run(5_000);
  world.cluster.jumpWall(1, 3_600_000);
  assert.ok(msUntil(world, () => hasFired(world, 'later')) <= 1_000 + heartbeatMs);
});

Lone('reports a disk that hangs as soon as a node with peers does', () => {
  const msUntilSick = (world: World): number => {
    world.cluster.disk(1).faults.slowFsyncMs = 30_000;
    world.scenario.write(1);
    return msUntil(world, () => world.cluster.node(1).facade.status().fitness.state === 'sick');
  };
  assert.ok(msUntilSick(aLoneNode()) <= msUntilSick(new World(1)) + 2 * heartbeatMs);
});

Lone('stops resting when a peer connects, and keeps the lead', () => {
  const { cluster, scenario } = aLoneNode();
  const since = scenario.now;
  cluster.join(2);
  cluster.start(2);
  const seesLeader = (): boolean => cluster.serves(2) && cluster.node(2).facade.status().leaderId === 1;
  scenario.waitFor(seesLeader, 500, 'the new node has no leader');
  cluster.run(5_000);
  assert.equal([scenario.lines('leader_lost', since), scenario.leaders(since)], [[], []]);
});

Lone.run();
