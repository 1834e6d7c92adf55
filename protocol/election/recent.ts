/** A node's recent disk writes and pauses. Its fitness (R100) and its peers' timeouts (R102) depend on them, so they expire. */

interface Sample {
  readonly at: number;
  readonly ms: number;
}

/** The median covers this long. If that holds too few samples, it reaches back further for them. */
const writes = { windowMs: 5000, leastCount: 5, leastSpanMs: 2000, expireMs: 30_000 };

export class RecentWrites {
  readonly #samples: Sample[] = [];
  #wasKnown = false;

  add(ms: number, at: number): void {
    this.#samples.push({ at, ms });
  }

  /** How long the last write took, or 0 if it has expired. */
  lastMs(now: number): number {
    const last = this.#samples.at(-1);
    return last && now - last.at <= writes.expireMs ? last.ms : 0;
  }

  /** It is null if there were too few writes, or if they were so close together that one hiccup could explain them. */
  medianMs(now: number): number | null {
    const samples = this.#samples;
    // A very slow disk needs longer than the usual expiry to finish enough writes.
    const keepMs = ({ ms }: Sample): number =>
      samples.length > writes.leastCount ? writes.windowMs : Math.max(writes.expireMs, 2 * writes.leastCount * ms);
    while (samples[0] && now - samples[0].at > keepMs(samples[0])) samples.shift();
    const spanMs = (samples.at(-1)?.at ?? 0) - (samples[0]?.at ?? 0);
    const hasEnough = samples.length >= writes.leastCount && (this.#wasKnown || spanMs >= writes.leastSpanMs);
    this.#wasKnown = hasEnough;
    return hasEnough ? (Float64Array.from(samples, ({ ms }) => ms).sort()[samples.length >> 1] as number) : null;
  }
}

const pausesWindowMs = 120_000;

export class RecentPauses {
  readonly #samples: Sample[] = [];

  add(ms: number, at: number): void {
    this.#samples.push({ at, ms });
  }

  /** The longest pause, or 0 if there was at most one. */
  recurringMs(now: number): number {
    const samples = this.#samples;
    while (samples[0] && now - samples[0].at > pausesWindowMs) samples.shift();
    return samples.length < 2 ? 0 : samples.reduce((longest, { ms }) => Math.max(longest, ms), 0);
  }
}
