/**
 * Election timeouts, derived from measurements (PROTOCOL §5). Safety depends on none of them; a test sets them all to 0 and to
 * random values.
 */
export interface TimingConfig {
  /** H: how often all pairs ping. */
  readonly heartbeatMs: number;
  /** The lower bound of TS, the silence after which a peer is suspected. At least three heartbeats. */
  readonly suspectMs: number;
  /** Lower bound of D, the stagger between ranks. */
  readonly staggerMs: number;
  /** HO: how long a leadership transfer may take before the leader resumes. */
  readonly handoverMs: number;
  /** TSTABLE: how long a returning higher node must be up and caught up before leadership is transferred to it. */
  readonly stableMs: number;
}
export const defaultTiming: TimingConfig = {
  heartbeatMs: 50,
  suspectMs: 250,
  staggerMs: 40,
  handoverMs: 300,
  stableMs: 2000,
};

export interface Measured {
  /** The round trip to the slowest peer: smoothed mean, variation, and a high quantile. */
  readonly srttMs: number;
  readonly rttvarMs: number;
  readonly rttP99Ms: number;
  /** The same quantile for the nearest peer. */
  readonly nearestRttP99Ms: number;
  readonly fsyncP99Ms: number;
  /** The longest time that one of this node's recent promises took to reach the disk. */
  readonly promiseMs: number;
  /** How late this node's own timers fire. */
  readonly loopLagP99Ms: number;
  /** The longest of the recurring pauses of this node or its leader (R102). */
  readonly pauseMs?: number;
  /** How long a majority of the voters takes for a write, if that is slow (R110). */
  readonly paceMs?: number;
}

export interface Timing {
  readonly heartbeatMs: number;
  readonly suspectMs: number;
  readonly staggerMs: number;
  readonly handoverMs: number;
  readonly stableMs: number;
  readonly probingMs: number;
  readonly candidateMs: number;
  readonly adoptingMs: number;
  /** How much longer a leader waits for its disk and its followers, because most disks are slow (R110). */
  readonly patienceMs: number;
}

const clamp = (low: number, value: number, high: number): number => Math.max(low, Math.min(value, high));
export const suspectMsMax = 2000;
/** A promise that took longer than this was waiting for something other than a slow disk, such as free space. */
const promiseMsMax = 500;
/** A promise is saved twice. */
const writesInPromise = 2;
/** An entry may be queued behind a marker and two saves of the identity. */
const writesInPatience = 6;

export function timingFrom(config: TimingConfig, measured: Measured): Timing {
  const { srttMs, rttvarMs, rttP99Ms, nearestRttP99Ms, loopLagP99Ms, pauseMs = 0, paceMs = 0 } = measured;
  const fsyncP99Ms = Math.max(measured.fsyncP99Ms, paceMs);
  const promiseMs = Math.max(Math.min(promiseMsMax, measured.promiseMs), writesInPromise * paceMs);
  const beat = (rttMs: number): number => clamp(config.heartbeatMs, rttMs / 2, Math.max(250, config.heartbeatMs));
  // A node pings at the rate that suits its nearest peer, and expects only the rate that suits its farthest. Any two nodes both
  // measure the link between them, so TS spans five heartbeats of any peer, whatever their other links are like.
  const heartbeatMs = beat(nearestRttP99Ms);
  const expectedMs = beat(rttP99Ms);
  const suspectMsMin = Math.max(
    config.suspectMs,
    config.heartbeatMs > 0 ? (config.suspectMs / config.heartbeatMs) * expectedMs : 0,
  );
  return {
    heartbeatMs,
    suspectMs: clamp(
      suspectMsMin,
      srttMs + 4 * rttvarMs + Math.max(loopLagP99Ms, 2 * pauseMs) + 4 * expectedMs,
      Math.max(suspectMsMax, config.suspectMs),
    ),
    // A campaign takes two disk writes: the candidate's promise, then the voters'. A node that runs sooner would disrupt it.
    staggerMs: Math.max(config.staggerMs, 2 * rttP99Ms + 2 * promiseMs),
    handoverMs: Math.max(config.handoverMs, 3 * rttP99Ms + 4 * fsyncP99Ms + 3 * promiseMs),
    stableMs: config.stableMs,
    probingMs: 2 * rttP99Ms + 20,
    candidateMs: 3 * rttP99Ms + 3 * fsyncP99Ms + 3 * promiseMs + 40,
    adoptingMs: 4 * rttP99Ms + 4 * fsyncP99Ms + 100,
    patienceMs: writesInPatience * paceMs,
  };
}

/** Round-trip time, smoothed as in TCP (RFC 6298). The upper quantile is estimated as the mean plus four times the variation. */
export class RoundTrips {
  #srttMs = -1;
  #rttvarMs = 0;

  get measured(): boolean {
    return this.#srttMs >= 0;
  }
  get srttMs(): number {
    return Math.max(0, this.#srttMs);
  }
  get rttvarMs(): number {
    return this.#rttvarMs;
  }
  get p99Ms(): number {
    return this.srttMs + 4 * this.#rttvarMs;
  }

  add(rttMs: number): void {
    if (this.#srttMs < 0) {
      this.#srttMs = rttMs;
      this.#rttvarMs = rttMs / 2;
    } else {
      this.#rttvarMs += (Math.abs(this.#srttMs - rttMs) - this.#rttvarMs) / 4;
      this.#srttMs += (rttMs - this.#srttMs) / 8;
    }
  }
}

/** The maximum of the last `size` values: a cheap, conservative estimate of a high quantile. */
export class RecentMax {
  readonly #values: Float64Array;
  #next = 0;
  #max = 0;

  constructor(size: number) {
    this.#values = new Float64Array(size);
  }
  add(value: number): void {
    const place = this.#next++ % this.#values.length;
    const gone = this.#values[place] as number;
    this.#values[place] = value;
    if (value >= this.#max) this.#max = value;
    else if (gone === this.#max) this.#max = this.#values.reduce((max, each) => Math.max(max, each), 0);
  }
  get max(): number {
    return this.#max;
  }
}
