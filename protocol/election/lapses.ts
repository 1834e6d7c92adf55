/**
 * The recent failures of each node (R100). A node that crashes forgets its own, so all nodes keep all of them, and pass them on in
 * their pings. The higher count wins.
 *
 * The winner of an election counts a failure against the last leader, unless that has handed over or was stopping. A leader also
 * counts one if a follower loses its connection without having said that it is stopping, or falls silent before it has cooled down.
 * The end of any other sickness counts too.
 */
import type { NodeId } from '../epoch.ts';
import { maxLapses, type NodeLapse } from '../formats/vitals.ts';
import { type Cause, cooldownMsAfter, type Lapse } from './fitness.ts';

/** A node that has been fit for this long begins with a clean record. */
const forgetMs = 600_000;
/** A record that is about to be forgotten is no longer accepted, or two nodes could keep reminding each other of it. */
const fadingMs = 60_000;

export class Lapses {
  readonly #stableMs: number;
  readonly #last = new Map<NodeId, { readonly count: number; readonly cause: Cause; readonly at: number }>();

  constructor(stableMs: number) {
    this.#stableMs = stableMs;
  }

  of(id: NodeId, now: number): Lapse | null {
    const last = this.#last.get(id);
    if (!last) return null;
    const lapse = { count: last.count, cause: last.cause, agoMs: now - last.at };
    if (this.#leftMsOf(lapse) > 0) return lapse;
    this.#last.delete(id);
    return null;
  }
  isCoolingDown(id: NodeId, now: number): boolean {
    const lapse = this.of(id, now);
    return lapse !== null && lapse.agoMs < cooldownMsAfter(lapse.count, this.#stableMs);
  }
  all(now: number): NodeLapse[] {
    const lapses: NodeLapse[] = [];
    for (const id of this.#last.keys()) {
      const lapse = this.of(id, now);
      if (lapse && lapses.length < maxLapses) lapses.push({ id, ...lapse });
    }
    return lapses;
  }

  /** The node has crashed, paused or dropped out. Two leaders in quick succession may both notice the same failure. */
  noteFailure(id: NodeId, now: number): void {
    const last = this.of(id, now);
    if (last && last.agoMs < this.#stableMs) return;
    this.#last.set(id, { count: (last?.count ?? 0) + 1, cause: 'unsteady', at: now });
  }
  /** The node's symptom is over. Even the first one costs a cooldown. */
  noteRecovery(id: NodeId, cause: Cause, now: number): void {
    this.#last.set(id, { count: Math.max(2, (this.of(id, now)?.count ?? 0) + 1), cause, at: now });
  }

  merge(lapses: readonly NodeLapse[], now: number): void {
    for (const { id, ...lapse } of lapses)
      if (lapse.count > (this.of(id, now)?.count ?? 0) && this.#leftMsOf(lapse) > fadingMs)
        this.#last.set(id, { count: lapse.count, cause: lapse.cause, at: now - lapse.agoMs });
  }

  #leftMsOf({ count, agoMs }: Lapse): number {
    return cooldownMsAfter(count, this.#stableMs) + forgetMs - agoMs;
  }
}
