/** A node's measurements of round trips, disk latency and timer lag. The election timeouts are derived from them (timing.ts). */
import type { NodeId } from '../epoch.ts';
import { type Measured, RecentMax, RoundTrips } from './timing.ts';

export class Measures {
  readonly #rtts = new Map<NodeId, RoundTrips>();
  readonly fsyncs = new RecentMax(128);
  readonly promises = new RecentMax(4);
  readonly lags = new RecentMax(128);

  roundTrip(peer: NodeId, rttMs: number): void {
    this.#rtts.getOrInsertComputed(peer, () => new RoundTrips()).add(rttMs);
  }
  /** Drops the round trips of a peer that is gone. Otherwise a slow one would inflate this node's timeouts forever. */
  forget(peer: NodeId): void {
    this.#rtts.delete(peer);
  }
  knows(peer: NodeId): boolean {
    return this.#rtts.has(peer);
  }

  get all(): Measured {
    let slowest: RoundTrips | undefined;
    let nearest: RoundTrips | undefined;
    for (const rtt of this.#rtts.values()) {
      if (!slowest || rtt.p99Ms > slowest.p99Ms) slowest = rtt;
      if (!nearest || rtt.p99Ms < nearest.p99Ms) nearest = rtt;
    }
    return {
      srttMs: slowest?.srttMs ?? 0,
      rttvarMs: slowest?.rttvarMs ?? 0,
      rttP99Ms: slowest?.p99Ms ?? 0,
      nearestRttP99Ms: nearest?.p99Ms ?? 0,
      fsyncP99Ms: this.fsyncs.max,
      promiseMs: this.promises.max,
      loopLagP99Ms: this.lags.max,
    };
  }
}
