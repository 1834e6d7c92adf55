/**
 * Leadership transfer: chooses the peer that a leader should hand over to (R17, R17b). A higher node must first be up and caught up
 * for a while. That wait doubles with each recent term of the node and each failed transfer to it, so a flapping node cannot
 * keep disrupting the cluster.
 */
import type { Epoch, NodeId, Position } from '../epoch.ts';
import type { PeerTable } from './peerTable.ts';
import type { Timing } from './timing.ts';

/** What the choice depends on. The ballot provides it. */
export interface LeaderState {
  readonly table: PeerTable;
  readonly timing: Timing;
  readonly position: Position;
  readonly promised: Epoch;
  readonly ledAt: number;
}

const termWindowMs = 60_000;
const penaltyDoublingsMax = 4;

export class Handover {
  readonly #leader: LeaderState;
  /** Since when each peer has been caught up with this leader's log. */
  readonly #nearSince = new Map<NodeId, number>();
  readonly #failures = new Map<NodeId, number>();
  #recentTerms: { readonly id: NodeId; readonly at: number }[] = [];

  constructor(leader: LeaderState) {
    this.#leader = leader;
  }

  /** Records that node `id` has started a term. */
  noteTerm(id: NodeId, at: number): void {
    this.#recentTerms = this.#recentTerms.filter((term) => at - term.at < termWindowMs);
    this.#recentTerms.push({ id, at });
    this.#failures.delete(id);
  }
  noteNear(peer: NodeId, near: boolean, now: number): void {
    if (near) this.#nearSince.set(peer, now);
    else this.#nearSince.delete(peer);
  }
  forgetWhoIsNear(): void {
    this.#nearSince.clear();
  }
  noteFailure(peer: NodeId): void {
    this.#failures.set(peer, (this.#failures.get(peer) ?? 0) + 1);
  }

  /** Whether another node could take over the leadership, now or soon. */
  hasHeirs(now: number): boolean {
    return this.#heirs(now).length > 0;
  }

  /** Any caught-up peer that can lead, for a leader that must give up its role (R17b). */
  anySuccessor(now: number): NodeId | null {
    const { table, promised } = this.#leader;
    const heirs = this.#heirs(now);
    // A peer that promised a later epoch cannot take over from this one. Renewing the epoch must bring it back first (R18).
    if (heirs.some((peer) => table.promisedBy(peer) > promised)) return null;
    return heirs.find((peer) => this.#nearSince.has(peer)) ?? null;
  }

  /** A higher node that has been steady for long enough to take over (R17). */
  betterLeader(now: number): NodeId | null {
    const { table, timing, position, ledAt } = this.#leader;
    for (const peer of table.betterLeaders(position, now, timing.suspectMs)) {
      const since = Math.max(table.upSince(peer), ledAt, this.#nearSince.get(peer) ?? Number.POSITIVE_INFINITY);
      if (now - since >= this.#stableMs(peer, now)) return peer;
    }
    return null;
  }

  #heirs(now: number): readonly NodeId[] {
    const { table, timing, position } = this.#leader;
    return table.successors(position, now, timing.suspectMs);
  }

  #stableMs(peer: NodeId, now: number): number {
    const terms = this.#recentTerms.filter(({ id, at }) => id === peer && now - at < termWindowMs).length;
    const doublings = Math.max(0, terms - 1) + (this.#failures.get(peer) ?? 0);
    return this.#leader.timing.stableMs * 2 ** Math.min(penaltyDoublingsMax, doublings);
  }
}
