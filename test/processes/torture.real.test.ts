/** A short torture run with a fixed seed (see test/torture/). The soak has the long ones. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { heavy, isSoak } from '../support/seeds.ts';
import { ordinaryFaults } from '../torture/faults.ts';
import { reported } from '../torture/report.ts';
import { sickFaults } from '../torture/sick/faults.ts';

const Torture = suite('torture');
const episodes = isSoak ? 5 : 1;

Torture('with overlapping faults and trims violates nothing, and the cluster recovers', async () => {
  const seed = process.env.SEED ?? '1';
  const result = await reported({
    seed,
    nodes: 3,
    clients: 16,
    library: 2,
    faults: ordinaryFaults,
    length: { episodes },
    overlap: 0.9,
    together: 3,
    calmMs: 300,
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    onlyViolated: true,
    command: `SEED=${seed} npm test -- torture.real`,
  });
  assert.equal(result.violations, []);
  assert.equal([result.episodes.length, result.trims?.count], [episodes, episodes]);
  assert.ok((result.counts.append?.acknowledged ?? 0) > 0);
  assert.ok((result.counts.transaction?.acknowledged ?? 0) > 0);
  assert.ok((result.jobs?.results ?? 0) > 0);
  assert.ok((result.bank?.transfers ?? 0) > 0);
  assert.ok(result.skipped.some(({ name }) => name === 'packet faults'));
});

heavy(Torture)('with a leader whose clock steps ahead runs no job or workflow early, and loses none', async () => {
  const fault = 'sick clock steps 2 hours ahead';
  const { violations, shops, sick } = await reported({
    seed: '1',
    nodes: 3,
    clients: 4,
    faults: sickFaults({ node: 3, ms: 2_000 }).filter(({ name }) => name === fault),
    length: { rounds: 1 },
    calmMs: 0,
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    onlyViolated: true,
    command: `npm run torture -- --faults '${fault}' --node 3 --seconds 2`,
  });
  assert.equal(violations, []);
  assert.ok(shops && shops.jobs > 0 && shops.instances > 0 && shops.scheduledRuns > 0);
  assert.equal([sick[0]?.fault, sick[0]?.node], [fault, 3]);
});

Torture.run();
