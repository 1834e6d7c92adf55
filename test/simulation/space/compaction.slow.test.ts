/** Full disks that compaction frees without an operator, and those for which /health must say what it needs (R143, R151). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { deleteQueue } from '../../../client/node.ts';
import { askNodes } from '../../../command/shared/nodes.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { heavy } from '../../support/seeds.ts';
import type { Terminal } from '../../support/space/operator.ts';
import { drawPlan, segmentBytes } from './plan.ts';
import { runPlan } from './run.ts';
import { checkEverything, type Trial } from './trials.ts';
import type { World } from './world.ts';

const Full = suite('compaction on full disks');

/** As in a real log, a large table gets a checkpoint after twice its size. */
const streamSizes = { checkpointGapBytes: 4 * segmentBytes };
/** By then, a quiet log has got its checkpoints, and every file has been sampled again. */
const settleMs = 20_000;

/** `segments` has the size of each node's disk. Only the soak runs clusters. */
const test = (name: string, segments: readonly number[], trial: Trial): void =>
  (segments.length > 1 ? heavy(Full) : Full)(name, async () => {
    const random = new SeededRandom(name);
    const disks = segments.map((count) => count * segmentBytes);
    const plan = { ...drawPlan(random), disks, kept: [], garbage: [], maxItemBytes: 7000, streamSizes };
    const { failure, story } = await runPlan(plan, random, trial);
    assert.is(failure, undefined, `${failure}\n${story}`);
  });

async function hintsAt(terminal: Terminal): Promise<string[]> {
  const nodes = await askNodes(terminal);
  const hints = nodes.map(({ health }) => health?.troubles?.map(({ hint }) => hint).join('\n') ?? '');
  terminal.tell(hints.join('\n\n'));
  return hints;
}

async function fillWithJobs(world: World): Promise<void> {
  while (world.fullDisks === 0) await world.write(['waiting']);
}
async function deleteJobs({ process, application }: World): Promise<void> {
  await deleteQueue(process.log, 'waiting');
  application.receipts.get('waiting')?.clear();
}
/** Timers are part of the table, so these make a checkpoint of two segments. */
async function enlargeTable(world: World): Promise<void> {
  while (world.checkpointBytes < 2 * segmentBytes) assert.ok(await world.write(['reminders']));
}

async function checkRecovery(world: World, terminal: Terminal): Promise<void> {
  for (let ms = 0; ms < settleMs && world.fullDisks > 0; ms += 500) await world.sleep(500);
  assert.is(world.fullDisks, 0, (await hintsAt(terminal)).join('\n'));
  await world.sleep(500);
  assert.ok(await world.write(['waiting']));
  await checkEverything(world);
}

/** Gives node 1 as much space as the hint asks for. */
function addSpace({ cluster }: World, hint = ''): void {
  cluster.disk(1).faults.freeBytes += Number(/free up (\d+) MB/.exec(hint)?.[1]) * 1e6;
}

for (const segments of [[10], [10, 10, 10]])
  test(`deleting the queue that has filled ${segments.length} of them is enough`, segments, async (world, terminal) => {
    await fillWithJobs(world);
    await world.sleep(settleMs);
    for (const hint of await hintsAt(terminal)) {
      assert.match(hint, 'distributed-log jobs waiting --cancel');
      assert.not.match(hint, 'distributed-log retention');
    }
    await deleteJobs(world);
    await checkRecovery(world, terminal);
  });

heavy(test)('garbage that is smaller than two checkpoints is freed too', [20], async (world, terminal) => {
  await enlargeTable(world);
  while (world.fullDisks === 0) await world.write(['ledgers']);
  world.cluster.disk(1).faults.freeBytes += 3 * segmentBytes;
  await world.sleep(settleMs);
  await fillWithJobs(world);
  await deleteJobs(world);
  await checkRecovery(world, terminal);
});

test('a node without room for two checkpoints asks for space', [40], async (world, terminal) => {
  await enlargeTable(world);
  await world.sleep(settleMs);
  const { logBytes } = world;
  while (world.logBytes < logBytes + 3 * segmentBytes) await world.write(['waiting']);
  await deleteJobs(world);
  world.cluster.disk(1).faults.freeBytes = 2 * segmentBytes;
  await world.sleep(settleMs);
  const [hint = ''] = await hintsAt(terminal);
  assert.match(hint, 'Compaction has no room');
  assert.not.match(hint, 'by itself');
  addSpace(world, hint);
  await checkRecovery(world, terminal);
});

test('a follower without room for the deletions asks for space', [6, 40, 40], async (world, terminal) => {
  while (world.logBytes < 10 * segmentBytes) await world.write(['waiting']);
  await deleteJobs(world);
  await world.sleep(settleMs);
  const hints = await hintsAt(terminal);
  for (const hint of hints) {
    assert.match(hint, 'Compaction cannot free the disk of 1,');
    assert.not.match(hint, /need not remove|distributed-log (retention|jobs)/);
  }
  addSpace(world, hints[0]);
  await checkRecovery(world, terminal);
  assert.ok(world.logBytes < 2 * segmentBytes);
});

Full.run();
