/** Faults that are aimed at batches. A batch is in flight for milliseconds, so a fault at a random time would rarely meet one. */
import type { SeededRandom } from '../../support/seededRandom.ts';
import type { Machine } from './machine.ts';
import type { Plan, StrikeName } from './plan.ts';

export interface BatchTarget {
  readonly plan: Plan;
  readonly isBusy: boolean;
  /** Lets a fault strike after a delay. */
  strikeIn(ms: number, name: StrikeName): void;
}

/** The cluster gets this long to recover between two failovers. */
const failoverGapMs = 4_000;

/** A proxy that knows only the older routes. It refuses sockets too, because it could not see the routes in them. */
export const refusingProxy = { socketRefusal: 'forbids', forbiddenRoutes: /\/(add|complete)-many/ } as const;

export class BatchFaults {
  readonly #target: BatchTarget;
  readonly #random: SeededRandom;
  #nextFailoverAt = 0;

  constructor(target: BatchTarget, random: SeededRandom) {
    this.#target = target;
    this.#random = random;
  }

  aimAt(machine: Machine): void {
    const { link } = machine;
    if (this.#target.plan.faults.includes('noBatches')) link.shape = { ...link.shape, ...refusingProxy };
    link.cutsAt = (bytes) => this.#target.isBusy && this.#cutsAt(machine, bytes);
  }

  #cutsAt({ name, link, world: { journal } }: Machine, bytes: Buffer): boolean {
    const { faults, peerLatencyMs } = this.#target.plan;
    const random = this.#random;
    const mayFailOver = faults.includes('batchFailover') && journal.now >= this.#nextFailoverAt;
    if (mayFailOver && bytes.includes('-many?') && random.chance(0.3)) {
      // That is about how long a follower takes to get the batch committed.
      const ms = link.shape.latencyMs + random.between(0, 4 * peerLatencyMs + 2);
      this.#nextFailoverAt = journal.now + failoverGapMs;
      this.#target.strikeIn(ms, random.pick(['nodeKill', 'nodeKill', 'nodeStop', 'nodeCut'] as const));
    }
    if (!faults.includes('batchAnswerLost') || !bytes.includes('"left_out"') || !random.chance(0.25)) return false;
    journal.counts.batchAnswersLost++;
    journal.tell(`the answer to a batch of ${name} is lost`);
    journal.disturb('cut', name);
    return true;
  }
}
