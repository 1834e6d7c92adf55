/** Scripted scenarios with the real library, in virtual time. */
import * as assert from 'uvu/assert';
import { SeededRandom } from '../../support/seededRandom.ts';
import { healthyLink } from './faults.ts';
import type { LinkShape } from './link.ts';
import { type AppProcess, Machine, type ProcessOptions } from './machine.ts';
import { Nodes, type NodesOptions } from './nodes.ts';
import { Journal } from './promises.ts';
import { runSteps } from './scheduler.ts';

export interface Scenario {
  /** The process that runs the script. Its link is healthy. */
  readonly own: AppProcess;
  readonly journal: Journal;
  readonly nodes: Nodes;
  /** Starts a process on a machine of its own. It must use its client only in `main`, or in `host.soon`. */
  start(main: (process: AppProcess) => unknown, link?: Partial<LinkShape>, options?: ProcessOptions): AppProcess;
  /** Waits for a condition, for at most a minute of virtual time. */
  until(what: string, holds: () => unknown): Promise<void>;
}

/** Runs the script when the nodes have a leader. It fails if the script throws, or a promise of the library is broken. */
export async function play(script: (scenario: Scenario) => Promise<void>, options: NodesOptions = {}): Promise<void> {
  const random = new SeededRandom('scenario');
  const nodes = new Nodes(
    { segmentBytes: 8 * 1024 * 1024, ...options },
    {
      granted: () => journal.counts.leases++,
      leaseEnded: ({ end }) => end.how === 'ranOut' && journal.counts.leasesRunOut++,
      ended: () => {},
    },
  );
  const journal: Journal = new Journal(nodes.cluster.clock, 0);
  let machines = 0;
  const start: Scenario['start'] = (main, link, options) =>
    new Machine(
      `machine${++machines}`,
      { nodes, journal },
      { ...healthyLink(random), latencyMs: 1, ...link },
      random,
    ).start(main, options);
  const errors: unknown[] = [];
  let isOver = false;
  nodes.cluster.start();
  start(async (own) => {
    const until: Scenario['until'] = async (what, holds) => {
      for (const end = journal.now + 60_000; !(await holds()); await own.host.sleep(50))
        assert.ok(journal.now < end, `waited a minute for ${what}`);
    };
    await own.host.sleep(3000);
    await script({ own, journal, nodes, start, until });
    isOver = true;
  });
  await runSteps(
    nodes.cluster.clock,
    () => isOver || errors.length > 0,
    (error) => errors.push(error),
  );
  if (errors.length > 0) throw errors[0];
  assert.equal([...journal.broken, ...nodes.cluster.invariants.broken], []);
}
