/** The leases of an embedded log whose instances end and stall (R105), in virtual time. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy } from '../../../support/seeds.ts';
import { type EmbeddedFaultName, embeddedFaultNames } from '../plan.ts';
import { runLibrary } from '../run.ts';

const Embedded = suite('the embedded world');

const run = (seed: number, faults: readonly EmbeddedFaultName[]) =>
  runLibrary({
    seed,
    faults,
    adjust: (plan) => ({ ...plan, workers: 1, faultyMs: 3000, faultEveryMs: 500 }),
  });

Embedded('ends the leases of a dead owner, and gives back those whose answers have died with it', async () => {
  const { broken, counts } = await run(1, ['leaseAnswerLost']);
  assert.equal(broken, []);
  assert.ok(counts.leasesOfCrashed > 0, 'no owner has died with a lease');
  assert.ok(counts.leasesUnanswered > 0, 'no lease was given back');
});

Embedded('keeps the leases of an opening at a breakpoint', async () => {
  const { broken, counts } = await run(1, ['breakpoint']);
  assert.equal(broken, []);
  assert.ok(counts.leasesKept > 0, 'no lease has outlasted its time');
});

heavy(Embedded)('replays exactly', async () => {
  const first = await run(1, embeddedFaultNames);
  assert.equal([first.broken, await run(1, embeddedFaultNames)], [[], first]);
});

Embedded.run();
