/**
 * What must hold on small disks. Each trial throws if it does not.
 *
 * The real library and the real commands run against one node or three, with disks of a few MiB. The operator runs only the commands
 * that `/health` names. Each trial ends by reading all kept data, before and after a power cut of all nodes. search.ts runs a trial
 * on many seeds.
 */
import * as assert from 'uvu/assert';
import { checkKept } from '../../support/space/application.ts';
import { followHints, setLimit, type Terminal } from '../../support/space/operator.ts';
import { segmentBytes } from './plan.ts';
import type { World } from './world.ts';

/** While the kept data takes less of the smallest disk than this, the operator must not have to give up any. */
const harmlessShare = 0.3;
/** Retention looks at an idle log every ten seconds. */
const restMs = 12_000;

/** The disks fill without a limit, and the operator frees them while nodes crash. */
async function recovery(world: World, terminal: Terminal): Promise<void> {
  await fill(world);
  await recover(world, terminal);
}

/** Kept data fills the disks in spite of a limit. The nodes must stop copying it, and there must still be a way out. */
async function rest(world: World, terminal: Terminal): Promise<void> {
  await setLimit(terminal, Math.round(world.smallestDisk / 2));
  do while (await world.write(world.plan.kept));
  while (await acceptsAfterRest(world));
  await recover(world, terminal);
}

/** A log stays near its size limit, and no write is refused, while the kept data is under half of that limit. */
async function limit(world: World, terminal: Terminal): Promise<void> {
  const { plan } = world;
  const limitBytes = Math.round(0.4 * world.smallestDisk);
  const keptBytes = Math.min(plan.keptShare, 0.45) * limitBytes;
  await setLimit(terminal, limitBytes);
  let peakLiveBytes = 0;
  for (let written = 0; written < 2 * world.smallestDisk; written += 0.7 * plan.maxItemBytes) {
    // Finished jobs and workflows are kept for some seconds too, so they need space below the half.
    const kinds = world.liveBytes < keptBytes ? [...plan.kept, ...plan.garbage] : plan.garbage;
    assert.ok(await world.write(world.liveBytes < 0.47 * limitBytes ? kinds : ['messages']), 'a write was refused');
    peakLiveBytes = Math.max(peakLiveBytes, world.liveBytes);
    // Only whole segments are removed, and a step of a trim writes its copies first. This leaves no room for a pair of
    // large checkpoints (R151), so the seeds 16 and 21 exceed it. With that room, it would miss a trim that pauses for too long.
    const allowedBytes = (17 / 16) * Math.max(limitBytes, 2 * peakLiveBytes) + 4 * segmentBytes;
    assert.ok(world.logBytes <= allowedBytes, `the log has ${world.logBytes} bytes under a limit of ${limitBytes}`);
  }
  await checkEverything(world);
}

export type Trial = (world: World, terminal: Terminal) => Promise<void>;
export const trials = { recovery, limit, rest };
export type TrialName = keyof typeof trials;

async function fill(world: World): Promise<void> {
  const { kept, garbage, keptShare, garbageLies, stopsEarly } = world.plan;
  const isTimeForKept = {
    before: () => world.logBytes > (0.75 - keptShare) * world.smallestDisk,
    between: () => world.liveBytes <= keptShare * world.logBytes,
    behind: () => true,
  }[garbageLies];
  while (world.fullDisks <= (stopsEarly ? 0 : world.plan.disks.length / 2))
    await world.write(world.liveBytes < keptShare * world.smallestDisk && isTimeForKept() ? kept : garbage);
}

async function recover(world: World, terminal: Terminal): Promise<void> {
  const { plan, application } = world;
  world.tellSizes('the operator begins');
  // Timers and rows weigh more than messages, because the reserve must hold whole checkpoints.
  const mayGiveUp = world.liveBytes + world.checkpointBytes / 2 > harmlessShare * world.smallestDisk;
  const receipts = mayGiveUp ? application.receipts : undefined;
  let isRecovering = true;
  const keepTrying = async (): Promise<void> => {
    for (; isRecovering; await world.sleep(200)) await world.write(['messages', 'events']);
  };
  const disturbances = [world.crashNodes(() => isRecovering), plan.keepsTrying && keepTrying()];
  await followHints(terminal, { receipts, trimsFirst: plan.trimsFirst });
  isRecovering = false;
  await Promise.all(disturbances);
  await followHints(terminal, { receipts });
  world.tellSizes('the operator has finished');
  // A single trim, or a log that is nearly all kept data, may leave so little free space that the hints are needed once more.
  if (!(await acceptsWrites(world))) {
    assert.ok(mayGiveUp || plan.trimsFirst, 'writes have not resumed');
    await followHints(terminal, { receipts });
    assert.ok(await acceptsWrites(world), 'writes have not resumed');
  }
  // The last of those writes may have filled the disks again.
  await followHints(terminal, { receipts });
  await checkEverything(world);
}

async function acceptsWrites(world: World): Promise<boolean> {
  for (let count = 0; count < 20; count++) if (!(await world.write(world.plan.garbage))) return false;
  return true;
}

async function acceptsAfterRest(world: World): Promise<boolean> {
  await comesToRest(world);
  return world.write(world.plan.kept);
}

async function comesToRest(world: World): Promise<void> {
  for (let count = 0; count < 6; count++) {
    const before = world.segments;
    await world.sleep(restMs);
    if (world.segments === before) return;
  }
  assert.unreachable('the nodes keep copying although nothing is written');
}

export async function checkEverything(world: World): Promise<void> {
  const { application, process } = world;
  await checkKept(process.log, application.receipts);
  await world.restart();
  await checkKept(process.log, application.receipts);
  await application.checkWork();
  await comesToRest(world);
}
