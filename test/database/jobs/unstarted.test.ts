import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { jobSteps, QueueWorld, step } from '../../simulation/jobs/queueWorld.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';

const Unstarted = suite("a unique job's first lease");

/** Leases a unique job. Returns its world, and a function that releases it unstarted. */
async function leased(options: ClusterOptions = {}): Promise<{ world: QueueWorld; release(): Promise<string> }> {
  const world = new QueueWorld(1, options);
  await world.declare();
  await world.ask(...jobSteps('a', 1, { unique: { key: 'k', replaces: false } }));
  const { group, stream, lease, offset, count } = (await world.claim())!;
  const receipt = { stream, lease: lease!.number, offset, count };
  return { world, release: () => world.ask(step({ kind: 'ack', group, receipt, isUnstarted: true })) };
}

const interruptions: Record<string, (world: QueueWorld) => unknown> = {
  'a failover': (world) => {
    world.cluster.crash(3);
    return world.run(5_000);
  },
  'a restart from an image': async (world) => {
    world.fill(10);
    await world.run(3_000);
    world.restartAll();
    assert.is(world.scenario.lines('image_loaded').length, 3);
  },
  'a restart from a checkpoint': (world) => {
    world.fill(60);
    world.trimAll(3);
    world.restartAll();
    assert.is(world.scenario.lines('image_loaded').length, 0);
  },
};

for (const [name, interrupt] of Object.entries(interruptions))
  Unstarted(`returns the key after ${name}`, async () => {
    const { world, release } = await leased(name.endsWith('image') ? { streamSizes: { imageGapBytes: 1 } } : {});
    await interrupt(world);
    assert.is(world.table.jobs.withKey('q', 'k'), undefined);
    assert.is(await release(), 'done');
    assert.is(world.table.jobs.withKey('q', 'k'), world.table.named('jobs/q/a')!.id);
  });

Unstarted.run();
