/**
 * Logs a peer's health: when it stops answering pings, when it answers again, and when it is much slower than usual. These
 * lines are for operators only. The election has its own failure detector (protocol/election/ballot.ts).
 */

import type { NodeId } from '../../protocol/epoch.ts';
import type { Clock, LogLines } from '../ports.ts';
import { Slowness } from '../runtime/slowness.ts';

/** The number of unanswered pings after which a leader would be suspected. */
const silentPings = 5;
/**
 * After a silence, the peer has measured very long round trips, and for a while it answers only once in five heartbeats. That is
 * not another silence, so we wait for more pings.
 */
const recovery = { ms: 2000, silentPings: 7 };
/** This many pings in a row must be slow. A single slow ping points to a busy process rather than to the link. */
const slowPings = 3;
const slowFromMs = 25;
const timesUsual = 5;
/** Within this time, further lines about a slow peer are logged at debug level. */
const againMs = 60_000;

export class PeerHealthLog {
  readonly #peer: NodeId;
  readonly #clock: Clock;
  readonly #log: LogLines;
  readonly #slowness = new Slowness(slowFromMs, timesUsual);
  #answeredAt = 0;
  #isSilent = false;
  #recoveredAt = Number.NEGATIVE_INFINITY;
  #slowInRow = 0;
  #loggedAt = Number.NEGATIVE_INFINITY;

  constructor(peer: NodeId, clock: Clock, log: LogLines) {
    this.#peer = peer;
    this.#clock = clock;
    this.#log = log;
  }

  /** Resets the state without logging, because the link logs new connections itself. */
  connected(): void {
    this.#isSilent = false;
    this.#slowInRow = 0;
    this.#answeredAt = this.#clock.now();
  }

  /** Called after each outgoing ping with the number of pings that are still unanswered. */
  pinged(unanswered: number): void {
    if (this.#isSilent || unanswered < silentPings) return;
    if (unanswered < recovery.silentPings && this.#clock.now() - this.#recoveredAt < recovery.ms) return;
    this.#isSilent = true;
    this.#tell('peer_silent', 'has not answered for', this.#clock.now() - this.#answeredAt);
  }

  answered(rttMs: number): void {
    const now = this.#clock.now();
    if (this.#isSilent) {
      this.#recoveredAt = now;
      this.#tell('peer_heard', 'is answering again after', now - this.#answeredAt);
    }
    this.#isSilent = false;
    this.#answeredAt = now;
    this.#slowInRow = this.#slowness.isSlow(rttMs) ? this.#slowInRow + 1 : 0;
    if (this.#slowInRow < slowPings) return;
    const isNews = now - this.#loggedAt >= againMs;
    if (isNews) this.#loggedAt = now;
    this.#tell('peer_slow', 'takes longer than usual to answer:', rttMs, isNews ? 'info' : 'debug');
  }

  #tell(event: string, words: string, ms: number, level: 'info' | 'debug' = 'info'): void {
    const [peer, rounded] = [this.#peer, Math.round(ms)];
    this.#log.write(level, event, `peer ${peer} ${words} ${rounded} ms`, { peer, ms: rounded });
  }
}
