/** A simulated cluster that keeps setting timers and writing, and measures both by the true time. */

import { keptAppend } from '../../../database/schema/requests.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { publishedLinks, regions, rttMs } from '../../../scripts/wan/regions.ts';
import type { ClusterOptions } from '../../support/simulatedCluster.ts';
import { QueueWorld, step } from '../jobs/queueWorld.ts';

export interface Shape {
  readonly size?: number;
  readonly inRegions?: boolean;
}

interface SetTimer {
  readonly name: string;
  /** The true times at which it is due at the earliest and at the latest. A delay counts from some moment during its write. */
  readonly from: number;
  to: number;
  firedAt?: number;
}

/** The clocks that count as right are up to 400 ms ahead of the true time. */
const skewMs = 400;
const lateMs = 3000;
const pollMs = 50;

export class SickWorld extends QueueWorld {
  readonly #timers: SetTimer[] = [];

  constructor(seed: number, { size = 3, inRegions = false }: Shape = {}, more: ClusterOptions = {}) {
    const voters = Array.from({ length: size }, (_, i) => i + 1);
    super(seed, { voters, segmentBytes: 4 * 1024 * 1024, ...more });
    const regionOf = (id: NodeId) => regions[id % regions.length]!;
    for (const from of inRegions ? voters : [])
      for (const to of voters)
        if (regionOf(from) !== regionOf(to))
          this.cluster.network.shape(from, to, {
            latencyMs: rttMs(publishedLinks, regionOf(from), regionOf(to)) / 2,
            jitterMs: 10,
          });
    this.cluster.run(3000);
  }

  fitnessAt(at: NodeId, of: NodeId) {
    const status = this.cluster.node(at).facade.status();
    return at === of ? status.fitness : status.peers.find(({ id }) => id === of)!.fitness;
  }
  /** How often the lead has gone to another node. */
  changesSince(since: number): number {
    const terms = this.scenario.leaderships();
    return terms.filter(({ id, at }, i) => at > since && id !== terms[i - 1]?.id).length;
  }

  /** Sets a timer every `everyMs` at node `at`, in turn with a delay and with a time, and notes when the timers fire. */
  async runTimers(at: NodeId, ms: number, delayMs = 4000, everyMs = 500): Promise<void> {
    for (let passed = 0; passed < ms; passed += pollMs) {
      if (passed % everyMs === 0) this.setTimer(at, delayMs);
      await this.run(pollMs);
      this.#noteFired(at);
    }
  }
  setTimer(at: NodeId, delayMs: number): void {
    const { cluster } = this;
    const name = `timers/${this.#timers.length}`;
    const isDelay = this.#timers.length % 2 === 0;
    const timer: SetTimer = { name, from: cluster.trueTime + delayMs, to: Number.POSITIVE_INFINITY };
    const timers = [{ name: 't', value: '1', ms: Math.ceil(isDelay ? delayMs : timer.from), isDelay }];
    this.#timers.push(timer);
    void this.write(at, [step(keptAppend(name, { timers }))]).then(({ kind }) => {
      if (kind === 'done') timer.to = isDelay ? cluster.trueTime + delayMs : timer.from;
    });
  }
  #noteFired(at: NodeId): void {
    const view = this.cluster.node(at).facade.streams.view();
    if (view.kind !== 'view') return;
    for (const timer of this.#timers)
      if (timer.firedAt === undefined && view.table.named(timer.name)?.count) timer.firedAt = this.cluster.trueTime;
  }

  get firedTimers(): number {
    return this.#timers.filter(({ firedAt }) => firedAt !== undefined).length;
  }
  get earlyTimers(): string[] {
    return this.timersEarlierThan(0);
  }
  timersEarlierThan(ms: number): string[] {
    return this.#timers.flatMap(({ name, from, firedAt = Number.POSITIVE_INFINITY }) =>
      firedAt < from - skewMs - ms ? `${name} fired ${Math.round(from - firedAt)} ms early` : [],
    );
  }
  get lateTimers(): string[] {
    return this.#timers.flatMap(({ name, to, firedAt = this.cluster.trueTime }) =>
      firedAt > to + lateMs ? `${name} was ${Math.round(firedAt - to)} ms late` : [],
    );
  }

  /** Writes one message after another at node `at`, and returns the median time of those in the last two seconds. */
  writeFor(at: NodeId, ms: number): number {
    const { scenario } = this;
    const end = scenario.now + ms;
    const times: number[] = [];
    while (scenario.now < end) {
      const askedAt = scenario.now;
      scenario.written(at);
      if (scenario.now > end - 2000) times.push(scenario.now - askedAt);
      scenario.run(40);
    }
    return times.sort((a, b) => a - b)[times.length >> 1] ?? Number.POSITIVE_INFINITY;
  }
}
