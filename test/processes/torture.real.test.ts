/** A short torture run with a fixed seed (see tools/torture/). The soak has the long ones. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { ordinaryFaults } from '../../tools/torture/faults.ts';
import { reported } from '../../tools/torture/report.ts';
import { isSoak } from '../support/seeds.ts';

const Torture = suite('torture');
const episodes = isSoak ? 5 : 2;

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

Torture.run();
