/** What a run of the library's simulation is given, and how it comes to its result. */

import { asRecord } from '../../../protocol/unknown.ts';
import type { Broken } from '../../support/invariants.ts';
import type { AppProcess, Machine } from './machine.ts';
import type { LibraryFaultName, Plan } from './plan.ts';
import type { Counts } from './promises.ts';
import { runSteps } from './scheduler.ts';

export interface LibraryOptions {
  readonly seed: string | number;
  /** Default: each seed chooses some. */
  readonly faults?: readonly LibraryFaultName[] | undefined;
  /** Overrides parts of what the seed has chosen. */
  readonly adjust?: (plan: Plan) => Plan;
  /** How many lines of the event trace to keep. Default: 0. */
  readonly story?: number;
  /** Ends the run at the first violation that this accepts. Default: any. */
  readonly stopsAt?: (broken: Broken) => boolean;
}

export interface LibraryResult {
  readonly seed: string;
  readonly hash: string;
  readonly broken: readonly Broken[];
  readonly counts: Readonly<Counts>;
  /** How often each fault struck. A lasting one counts once. */
  readonly faults: ReadonlyMap<LibraryFaultName, number>;
  readonly simulatedMs: number;
  readonly steps: number;
  readonly story: readonly string[];
}

/** Takes steps until `play`, which runs on this machine, has ended or a promise is broken. */
export async function resultOf(
  { seed, stopsAt = () => true }: LibraryOptions,
  faults: LibraryResult['faults'],
  machine: Machine,
  play: (observer: AppProcess) => Promise<void>,
): Promise<LibraryResult> {
  const { journal, nodes } = machine.world;
  const { cluster } = nodes;
  let hasEnded = false;
  const failed = (error: unknown): void => {
    journal.report('L14', `${asRecord(error).stack ?? error}`);
    hasEnded = true;
  };
  machine.start((observer) => play(observer).then(() => (hasEnded = true), failed));
  const isOver = (): boolean => hasEnded || journal.broken.some(stopsAt) || cluster.invariants.broken.length > 0;
  await runSteps(cluster.clock, isOver, failed);
  return {
    seed: `${seed}`,
    hash: ((journal.hash ^ cluster.trace ^ cluster.clock.fired) >>> 0).toString(16).padStart(8, '0'),
    broken: [...cluster.invariants.broken, ...journal.broken],
    counts: { ...journal.counts, ...cluster.compaction.counts },
    faults,
    simulatedMs: cluster.clock.now(),
    steps: cluster.clock.fired,
    story: journal.story.isWanted ? journal.story.lines([]) : [],
  };
}
