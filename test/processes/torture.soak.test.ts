/**
 * Torture runs (see test/torture/): each unprivileged fault once, the faults that need root if the machine permits them, and a
 * five-node cluster without an archive. The last two check that a run detects what it should.
 */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Fault } from '../torture/fault.ts';
import { faultsWithCables, ordinaryFaults } from '../torture/faults.ts';
import { reported } from '../torture/report.ts';
import { torture } from '../torture/run.ts';

const Torture = suite('torture');

async function violations(
  minutes: number,
  nodes: number,
  wanted: readonly Fault[],
  trims = true,
): Promise<readonly unknown[]> {
  const seed = process.env.SEED ?? `${Date.now() % 1_000_000}`;
  const result = await reported({
    seed,
    nodes,
    clients: 20,
    library: 6,
    trims,
    churn: true,
    faults: wanted,
    length: { minutes },
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    command: `npm run torture -- --minutes ${minutes} --nodes ${nodes} --clients 20 --library 6 --seed ${seed}${trims ? '' : ' --no-trim'}`,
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
    length: { rounds: 1 },
    overlap: 0.9,
    together: 3,
    calmMs: 300,
    say: (line) => process.stdout.write(`    ${line}\n`),
    out: 'results',
    onlyViolated: true,
    command: `SEED=${seed} npm run soak -- torture`,
  });
  assert.equal(result.violations, []);
});

Torture('of three nodes, with every fault that this machine supports, violates nothing', async () => {
  assert.equal(await violations(0.7, 3, faultsWithCables), []);
});

Torture('of five nodes that never trim violates nothing', async () => {
  assert.equal(await violations(0.4, 5, ordinaryFaults, false), []);
});

/** These runs have no workers, because they would have to wait for leases to run out. */
const tortured = (fault: Fault) =>
  torture({
    seed: '1',
    nodes: 3,
    clients: 5,
    workers: 0,
    faults: [fault],
    length: { episodes: 1 },
    say: () => {},
  });

Torture('detects T3: a node that exits unexpectedly or stays down, and still checks the history', async () => {
  const { violations, messages } = await tortured({
    name: 'a death that is not mended',
    run: async ({ cluster }) => {
      await cluster.node(1).kill();
      return 'kill 1';
    },
  });
  assert.equal(
    violations.map(({ invariant, words }) => [invariant, words]),
    [['T3', 'node 1 exited unexpectedly after kill 1: it printed no error']],
  );
  assert.ok(messages > 0);
});

Torture('detects T2: a fault that fails', async () => {
  const { violations } = await tortured({
    name: 'the fault',
    run: () => Promise.reject(new Error('it cannot be mended')),
  });
  assert.equal(violations, [{ invariant: 'T2', words: 'the fault failed: it cannot be mended' }]);
});

Torture.run();
