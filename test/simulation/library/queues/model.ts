/** The jobs that the application makes for its queue, and what it knows about each. */
import type { JobOptions, Limit, QueueOptions } from '../../../../client/types.ts';
import type { SeededRandom } from '../../../support/seededRandom.ts';

export const queueName = 'q';
export const prefix = `jobs/${queueName}/`;
export const deadStream = `dead/${queueName}`;
/** Each run attaches a `RunId` to this stream. */
export const effectsStream = 'effects';
/** A write with prepared jobs also appends their numbers to this stream. */
export const ordersStream = 'queued';

/** `n` tells jobs apart, also those with the same id. The runs of a schedule have none. */
export interface Value {
  readonly n?: number;
  readonly padding?: string;
}
/** A handler's result, and also its effect. */
export interface RunId {
  readonly n: number | undefined;
  readonly run: number;
}

/** `failing`, `permanent` and `crashing` jobs succeed once they have died `deaths` times. A `parent` attaches a job. */
export type Kind = 'healthy' | 'parent' | 'flaky' | 'failing' | 'permanent' | 'crashesOnce' | 'crashing';

export interface Draft {
  readonly n: number;
  readonly value: Value;
  readonly options: JobOptions;
  readonly kind: Kind;
  readonly deaths: number;
  /** How long its handler takes. */
  readonly ms: number;
}

export interface QueuePlan {
  readonly keepFinished: NonNullable<QueueOptions<Value, Value>['keepFinished']>;
  readonly rate: Limit['rate'];
  /** Whether the nodes' wall clocks are up to 100 seconds apart, instead of a third of a second. */
  readonly hasWideSkew: boolean;
}

export const drawQueuePlan = (random: SeededRandom): QueuePlan => ({
  keepFinished: random.pick([{}, { seconds: 0 }, { seconds: 8 }, { count: 5 }]),
  rate: random.chance(0.4) ? { max: random.pick([5, 20]), perMs: random.pick([200, 500]) } : undefined,
  hasWideSkew: random.chance(0.15),
});

const usualKinds: readonly Kind[] = ['healthy', 'healthy', 'healthy', 'healthy', 'parent', 'flaky'];
/** More than a timer can hold. */
const largeBytes = 5_000;

export class Drafts {
  readonly all: Draft[] = [];
  /** Each crash costs a lease time, so there are only a few. */
  #crashesLeft: number;

  constructor(mayCrash: boolean) {
    this.#crashesLeft = mayCrash ? 2 : 0;
  }

  /** `now` is the caller's wall time. */
  draw(random: SeededRandom, now: number, given: Pick<JobOptions, 'sequence'> = {}): Draft {
    const n = this.all.length;
    const upTo = (max: number): number => Math.floor(random.between(0, max));
    const delay = random.chance(0.5) ? { afterMs: upTo(3000) } : { at: new Date(now + upTo(3000)) };
    const isDelayed = random.chance(0.3);
    const draft: Draft = {
      n,
      value: { n, ...(random.chance(isDelayed ? 0.4 : 0.02) && { padding: 'x'.repeat(largeBytes) }) },
      options: {
        id: random.pick([undefined, `own-${n}`, `shared-${upTo(8)}`]),
        sequence: random.pick([undefined, undefined, undefined, `busy-${upTo(2)}`, `rare-${upTo(20)}`]),
        ...(isDelayed ? delay : {}),
        ...given,
      },
      kind: this.#drawKind(random),
      deaths: random.pick([1, 1, 2]),
      ms: random.chance(0.03) ? 1200 : random.pick([0, 0, 5, 30, 300]),
    };
    this.all.push(draft);
    return draft;
  }

  #drawKind(random: SeededRandom): Kind {
    if (this.#crashesLeft > 0 && random.chance(0.03)) {
      this.#crashesLeft--;
      return random.pick(['crashesOnce', 'crashing']);
    }
    return random.pick<Kind>(random.chance(0.12) ? ['failing', 'permanent'] : usualKinds);
  }
}
