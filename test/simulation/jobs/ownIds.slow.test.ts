/** Random runs of a queue whose default count is so low that most finished jobs are beyond it (R103). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Table } from '../../../database/reading/jobState.ts';
import { generatedId } from '../../../database/schema/jobNames.ts';
import { SeededRandom } from '../../support/seededRandom.ts';
import { seeds } from '../../support/seeds.ts';
import { audit } from './audit.ts';
import { jobSteps, QueueWorld, step } from './queueWorld.ts';

const Jobs = suite('simulation: the ids that callers have chosen');
const streamSizes = { sweepRows: 3, slotsInBlock: 4 };

/** A job with its caller's id stays for its time limit, and no limit of the queue is below its minimum. */
function auditCleanup(table: Table, queue: string, ownIds: readonly string[]): void {
  const { keep, minimum } = table.groups.named(queue)!.row.queue!;
  for (const limit of ['keepSeconds', 'keepStreams'] as const)
    assert.ok(keep[limit]! >= minimum!.keep[limit]!, `${limit} is below the minimum`);
  for (const id of ownIds) assert.ok(table.named(`jobs/${queue}/${id}`), `the id ${id} was forgotten early`);
}

for (const seed of seeds(10))
  Jobs(`own ids outlast the default count, but not their time, seed ${seed}`, async () => {
    const random = new SeededRandom(seed);
    const defaultCount = 2;
    const world = new QueueWorld(seed, { streamSizes, streamLimits: { defaultCount } });
    const setLimits = (keepSeconds: number, keepStreams: number, isMinimum?: true) =>
      world.ask(
        step({
          kind: 'putQueue',
          name: 'q',
          keep: { keepSeconds, keepStreams },
          ...(isMinimum && { isMinimum }),
          isRestoring: null,
        }),
      );
    await setLimits(0, 0);
    await setLimits(200, defaultCount, true);
    const ownIds: string[] = [];
    const add = async (id: string) => {
      const options = random.pick([{}, {}, { sequence: 's' }, { afterMs: 50 }]);
      if ((await world.ask(...jobSteps(id, id, options))) === 'done' && !id.includes('--')) ownIds.push(id);
    };
    const work = async () => {
      for (let lease = await world.claim(); lease; lease = await world.claim()) await world.complete(lease);
    };
    const trim = () => {
      world.fill(60);
      world.trimAll(3);
    };
    const rare = [() => world.restartAll(), () => world.run(6_000), () => setLimits(0, 0), trim];
    for (let i = 0; i < 60; i++) {
      await random.pick([() => add(`own${i}`), () => add(generatedId('0', `${i}`)), work, random.pick(rare)])();
      audit(world.table, 'q');
      auditCleanup(world.table, 'q', ownIds);
    }
    await world.run(100);
    await work();
    await world.run(20_000);
    auditCleanup(world.table, 'q', ownIds);
    assert.ok((world.counts.done ?? 0) <= ownIds.length + defaultCount, 'generated ids have outlasted the count');
    await world.run(201_000);
    assert.equal(world.counts, {});
  });

Jobs.run();
