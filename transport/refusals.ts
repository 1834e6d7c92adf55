/**
 * Refusals: tracks failed handshakes, for the listener's log and for /health.
 *
 * - Reports are rate-limited, so unauthenticated callers cannot flood the log. Within `reportIntervalMs`, each pair of address and
 *   claimed id is reported once, and the total number of reports is capped.
 * - A report contains only ids, addresses and our own text, never received bytes, so no proof ends up in a log.
 * - The caller is not authenticated: its claimed id is only a hint for operators.
 */
import type { NodeId } from '../protocol/epoch.ts';
import { wrongSecret } from './handshake.ts';

export interface RefusedHandshake {
  readonly address: string;
  /** The id that the caller claimed. Null if it gave none, or if the id is not a peer's. */
  readonly claimed: NodeId | null;
  readonly refusal: string;
}

/** How long a repeated refusal stays unreported. A node that keeps trying dials about once a second. */
const reportIntervalMs = 60_000;
const recentMs = 15_000;
const maxReports = 32;

export class Refusals {
  readonly #now: () => number;
  readonly #report: (refused: RefusedHandshake) => void;
  /** When each refusal was reported, oldest first. */
  readonly #reportedAt = new Map<string, number>();
  /** When each peer last had the wrong secret. Bounded by the number of peers. */
  readonly #wrongSecret = new Map<NodeId, number>();

  constructor(now: () => number, report: (refused: RefusedHandshake) => void) {
    this.#now = now;
    this.#report = report;
  }

  /** Records a refused incoming connection. */
  called(refused: RefusedHandshake): void {
    const { address, claimed, refusal } = refused;
    if (claimed !== null) this.#note(claimed, refusal);
    const now = this.#now();
    for (const [key, at] of this.#reportedAt) {
      if (now - at < reportIntervalMs) break;
      this.#reportedAt.delete(key);
    }
    const key = `${address} ${claimed}`;
    if (this.#reportedAt.has(key) || this.#reportedAt.size >= maxReports) return;
    this.#reportedAt.set(key, now);
    this.#report(refused);
  }

  /** Records a failed outgoing dial. It is not reported from here, because the dialler logs it anyway. */
  dialled(peer: NodeId, reason: string): void {
    this.#note(peer, reason);
  }
  accepted(peer: NodeId): void {
    this.#wrongSecret.delete(peer);
  }

  /** The peers whose secret recently did not match ours. */
  get wrongSecretWith(): readonly NodeId[] {
    const since = this.#now() - recentMs;
    return [...this.#wrongSecret].flatMap(([peer, at]) => (at >= since ? [peer] : [])).sort((a, b) => a - b);
  }

  #note(peer: NodeId, reason: string): void {
    if (reason.endsWith(wrongSecret)) this.#wrongSecret.set(peer, this.#now());
  }
}
