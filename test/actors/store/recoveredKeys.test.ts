/** The idempotency key table is the same after a restart, because it is a function of the committed log (PROTOCOL §8). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { LogLines } from '../../../actors/ports.ts';
import { recoverNode, type StartOutcome } from '../../../actors/store/startup.ts';
import { keyedWrites } from '../../../protocol/dedup/keyCheckpoint.ts';
import { type KeyMemory, KeyTable } from '../../../protocol/dedup/keyTable.ts';
import { start as nothing } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { aBatch, aWrite, e, noFailpoints, nothingBefore } from '../../support/actorWorld.ts';
import { aDiskWorld, BatchGenerator, call, type DiskWorld, smallSegments, writeGroup } from '../../support/logWorld.ts';

const Keys = suite('idempotency keys after a restart');

/** Batches of three writes each, some of which have keys. */
function aLog({ random }: DiskWorld, batches: number): Batch[] {
  const made: Batch[] = [];
  for (let i = 0; i < batches; i++) {
    const writes = Array.from({ length: 3 }, (_, w) =>
      aWrite({ n: i * 3 + w, ...(random.chance(0.4) && { key: `${i}/${w}` }) }),
    );
    made.push(aBatch(made.at(-1) ?? nothingBefore, e(1, 1), writes));
  }
  return made;
}

/** Starts a node from the contents of this disk. */
function start(
  { clock, platter, random }: DiskWorld,
  keyMemory: KeyMemory,
  log: LogLines = { write: () => {} },
): StartOutcome & { readonly kind: 'recovered' } {
  const outside = { disk: platter.restart(), random, log, failpoints: noFailpoints };
  const sizes = { segmentBytes: smallSegments.segmentBytes, tailBytes: smallSegments.cacheBytes, memory: false };
  const input = { nodeId: 1, voters: [1], ...outside, ...sizes, keyMemory };
  const outcome = call<StartOutcome>(clock, (done) => recoverNode(input, done));
  if (outcome.kind === 'failed') throw new Error(outcome.reason);
  return outcome;
}

/** Writes each batch separately, with a commit index that trails it by `lag` batches. */
function store(world: DiskWorld, batches: readonly Batch[], lag: number): void {
  const { segments } = start(world, { volumes: 1, marks: 1, lastMs: 1 }).queue;
  batches.forEach((batch, i) => {
    const previous = batches[i - 1]?.end ?? nothing;
    writeGroup(world.clock, segments, [{ previous, batch }], batches[i - lag]?.endIndex ?? 0);
  });
}

for (const memory of [
  { volumes: 2, marks: 1000, lastMs: 1 },
  { volumes: 4, marks: 5, lastMs: 1 },
  { volumes: 1, marks: 30, lastMs: 1 },
])
  Keys(`the table is the same as before: ${memory.volumes} volumes of ${memory.marks} digests`, () => {
    for (const lag of [1, 2, 40]) {
      const world = aDiskWorld(lag);
      const batches = aLog(world, 120);
      store(world, batches, lag);
      const { keys, log } = start(world, memory).recovered;
      const { commit } = log;
      assert.is(commit, batches.at(-1 - lag)?.endIndex);
      const before = new KeyTable(memory);
      for (const batch of batches) if (batch.endIndex <= commit) before.commit(batch);
      assert.is(keys.count, before.count);
      assert.equal(keys.floor, before.floor);
      assert.ok(before.count > 5);
      for (const key of batches.flatMap((batch) => [...keyedWrites(batch).keys()]))
        assert.is(keys.find(key), before.find(key), key);
    }
  });

Keys('startup logs its progress while it reads a long log', () => {
  const world = aDiskWorld();
  const { segments } = start(world, { volumes: 1, marks: 1, lastMs: 1 }).queue;
  const author = new BatchGenerator();
  while (segments.segments < 101) writeGroup(world.clock, segments, author.group(1, 15_000), author.end.index - 1);
  const told: string[] = [];
  start(world, { volumes: 1, marks: 1, lastMs: 1 }, { write: (_, event, words) => told.push(`${event}: ${words}`) });
  assert.equal(
    told.slice(0, 2),
    [50, 100].map((at) => `log_reading: reading the log: file ${at} of 102`),
  );
});

Keys.run();
