/**
 * Torture runs (see tools/torture/): each unprivileged fault at least once if time allows, the faults that need root if the
 * machine permits them, and a five-node cluster.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Fault } from '../../tools/torture/fault.ts';
import { faultsWithCables, ordinaryFaults } from '../../tools/torture/faults.ts';
import { reported } from '../../tools/torture/report.ts';

const Torture = suite('torture');

async function violations(minutes: number, nodes: number, wanted: readonly Fault[]): Promise<readonly unknown[]> {
  const seed = process.env.SEED ?? `${Date.now() % 1_000_000}`;
  const result = await reported({
    seed,
    nodes,
    clients: 20,
    library: 6,
    faults: wanted,
    length: { minutes },
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    command: `npm run torture -- --minutes ${minutes} --nodes ${nodes} --clients 20 --library 6 --seed ${seed}`,
  });
  return result.violations;
}

Torture('with every ordinary fault, mostly three at a time, violates nothing, and the cluster recovers', async () => {
  const seed = process.env.SEED ?? `${Date.now() % 1_000_000}`;
  const result = await reported({
    seed,
    nodes: 3,
    clients: 16,
    faults: ordinaryFaults,
    length: { rounds: 1, orMs: 50_000 },
    overlap: 0.9,
    together: 3,
    calmMs: 300,
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    onlyViolated: true,
    command: `SEED=${seed} npm test -- torture.slow`,
  });
  assert.equal(result.violations, []);
  assert.ok((result.counts.append?.acknowledged ?? 0) > 0);
  assert.ok((result.counts.transaction?.acknowledged ?? 0) > 0);
  assert.ok((result.jobs?.results ?? 0) > 0);
  assert.ok((result.bank?.transfers ?? 0) > 0);
  assert.ok(result.skipped.some(({ name }) => name === 'packet faults'));
});

Torture('of three nodes, with every fault that this machine supports, violates nothing', async () => {
  assert.equal(await violations(0.7, 3, faultsWithCables), []);
});

Torture('of five nodes violates nothing', async () => {
  assert.equal(await violations(0.4, 5, ordinaryFaults), []);
});

Torture.run();
