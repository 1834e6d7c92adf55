/**
 * Leadership transfer: chooses the peer that a leader should hand over to (R17, R17b, R100). That peer must first be up and caught up
 * for a while, and each failed transfer to it doubles that wait.
 */
import type { Epoch, NodeId, Position } from '../epoch.ts';
import type { Checkup } from './checkup.ts';
import { fit, isFitter } from './fitness.ts';
import type { PeerTable } from './peerTable.ts';
import type { Timing } from './timing.ts';

/** What the choice depends on. The ballot provides it. */
export interface LeaderState {
  readonly table: PeerTable;
  readonly checkup: Checkup;
  readonly timing: Timing;
  readonly position: Position;
  readonly promised: Epoch;
  readonly ledAt: number;
}

const penaltyDoublingsMax = 4;

export class Handover {
  readonly #leader: LeaderState;
  /** Since when each peer has been caught up with this leader's log. */
  readonly #nearSince = new Map<NodeId, number>();
  readonly #failures = new Map<NodeId, number>();

  constructor(leader: LeaderState) {
    this.#leader = leader;
  }

  /** Records that node `id` has started a term. */
  noteTerm(id: NodeId): void {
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

  /** A steady node that is fitter than this leader, or that is fit and outranks it (R17, R100). So the lead never goes round in circles. */
  betterLeader(now: number): NodeId | null {
    const { table, checkup, ledAt } = this.#leader;
    const own = checkup.fitnessOf(table.self, now);
    for (const peer of this.#heirs(now)) {
      const fitness = checkup.fitnessOf(peer, now);
      const isBetter = isFitter(fitness, own) || (fitness === fit && table.outranks(peer, table.self));
      const since = Math.max(table.upSince(peer), ledAt, this.#nearSince.get(peer) ?? Number.POSITIVE_INFINITY);
      if (isBetter && now - since >= this.#stableMs(peer)) return peer;
    }
    return null;
  }

  /** The electable peers. The fitter ones come first, and then those of higher rank. */
  #heirs(now: number): readonly NodeId[] {
    const { table, checkup, timing, position } = this.#leader;
    const isAhead = (a: NodeId, b: NodeId): number =>
      Number(isFitter(checkup.fitnessOf(a, now), checkup.fitnessOf(b, now)));
    return table.successors(position, now, timing.suspectMs).sort((a, b) => isAhead(b, a) - isAhead(a, b));
  }

  #stableMs(peer: NodeId): number {
    return this.#leader.timing.stableMs * 2 ** Math.min(penaltyDoublingsMax, this.#failures.get(peer) ?? 0);
  }
}
