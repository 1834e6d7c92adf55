/**
 * Packed jobs and bulk operations in a cluster (R96, R97). The simulations of the library and of full disks compare
 * them with their expansion too.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { StreamsView } from '../../../actors/facade.ts';
import { requestCodec, type StreamRequest } from '../../../database/schema/requests.ts';
import type { Step } from '../../../database/schema/steps.ts';
import type { StreamTable } from '../../../database/table/table.ts';
import { byDepth } from '../../support/seeds.ts';
import { readingsOf, slotCountOf } from '../../support/tableReadings.ts';
import { ArchiveStory } from '../archive/story.ts';
import { withReplaced } from '../bugs/mutant.ts';
import { batchOf, noCleanup, step } from '../jobs/queueWorld.ts';
import { slotBugs } from './seededBugs.ts';
import { SlotWorld } from './slotWorld.ts';

const Slots = suite('slots in a cluster');

// The even seeds have an archive.
for (let seed = 1; seed <= byDepth({ quick: 1, ci: 1, full: 60 }); seed++)
  Slots(`read like their expansion through failovers, restarts, trims and erasure, seed ${seed}`, async () => {
    const world = SlotWorld.of(seed);
    assert.equal(await world.play(120), []);
    assert.ok(world.expansion.comparedSlots > 200, `only ${world.expansion.comparedSlots} slots were compared`);
  });

Slots('are all there after a restore from the archive', () => {
  const story = new ArchiveStory({ voters: [1] }).begin();
  const table = (): StreamTable => (story.cluster.node(1).facade.streams.view() as StreamsView).table as StreamTable;
  const ask = (request: Step<StreamRequest>): unknown =>
    story.answerTo((settle) => {
      const write = { contents: requestCodec.encode([request]), timeoutMs: 2000, isStreams: true as const };
      story.cluster.ask(1, 'ingress', { type: 'write.requested', request: write, settle });
    });
  ask(step({ kind: 'putQueue', name: 'q', keep: noCleanup, isRestoring: null }));
  ask(batchOf('a', 'b', 'c', 'd'));
  const group = table().groups.named('q')!;
  ask(step({ kind: 'claim', group: group.row.id, worker: 'w', max: 1, leases: 3, isShared: true, isSupervised: true }));
  const receipts = Array.from(group.held.values(), ({ stream, lease }) => ({
    stream,
    lease: lease!.number,
    offset: stream + 1,
    count: 1,
  }));
  ask(step({ kind: 'completeJobs', queue: 'q', receipts: receipts.slice(1) }, { state: 'done' }, { state: 'done' }));
  story.run(5_000);
  const read = () => [
    readingsOf(table()).rows,
    readingsOf(table()).queues,
    ...['a', 'c', 'd'].map((id) => story.stream(1, `jobs/q/${id}`)),
  ];
  const before = read();
  assert.equal([slotCountOf(table()), before.slice(2).map((messages) => messages.length)], [4, [1, 2, 1]]);
  story.replaceWithRestored(1, story.audit.current!, null);
  assert.equal(read(), before);
  assert.equal(story.verdict(), []);
});

for (const { file, replaces, shows } of slotBugs)
  Slots(`the simulation finds the seeded bug ${file}`, async () => {
    const folder = 'test/simulation/slots';
    const mutant = withReplaced(new Map([[`${replaces}.ts`, `${folder}/${file}.ts`]]), `${folder}/play.ts`);
    const { stdout } = await promisify(execFile)(process.execPath, [...mutant]);
    assert.match(stdout, shows);
  });

Slots.run();
