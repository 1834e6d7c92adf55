/** A torture run detects a node that exited by itself (T3) and a fault that cannot be healed (T2). See tools/torture/run.ts. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Fault } from '../../tools/torture/fault.ts';
import { type Torture, torture } from '../../tools/torture/run.ts';

const Finds = suite('a torture run detects');

/** These runs have no workers, because they would have to wait for leases to run out. */
const tortured = (fault: Fault): Promise<Torture> =>
  torture({
    seed: '1',
    nodes: 3,
    clients: 5,
    workers: 0,
    faults: [fault],
    length: { rounds: 1, orMs: 60_000 },
    say: () => {},
  });

Finds('T3: a node that exits unexpectedly or stays down, and still checks the history', async () => {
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

Finds('T2: a fault that fails', async () => {
  const { violations } = await tortured({
    name: 'the fault',
    run: () => Promise.reject(new Error('it cannot be mended')),
  });
  assert.equal(violations, [{ invariant: 'T2', words: 'the fault failed: it cannot be mended' }]);
});

Finds.run();
