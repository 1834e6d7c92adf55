/**
 * How long each lease has gone without a committed renewal (R58). Every node counts that, so that a failover renews no lease.
 *
 * A renewal replaces the position's object. So it is enough to look at the leases now and then, and a write costs nothing. An age may
 * be too low by the time between two looks, but it is never too high.
 *
 * A node that restarts forgets these ages. If it then leads, each lease has its whole time again.
 */
import type { Position } from '../../schema/groupRows.ts';
import type { GroupTable } from './table.ts';

interface Age {
  /** The counted time at which the position was first seen. */
  readonly since: number;
  /** The counted time until which the lease lasts at least. The first failover after a renewal sets it. */
  sparedUntil?: number;
}

const lookEveryMs = 500;
/** A worker needs about this long to find the new leader, however short its lease is. */
const leastGraceMs = 2000;

export class LeaseAges {
  /** The time during which workers could renew: this node had a leader, and the disks had free space. */
  #countedMs = 0;
  #lookedAt = 0;
  readonly #ages = new WeakMap<Position, Age>();

  /** Adds time during which workers could renew. `groups` are the committed ones. */
  count(ms: number, groups: GroupTable): void {
    this.#countedMs += ms;
    if (this.#countedMs - this.#lookedAt < lookEveryMs) return;
    this.#lookedAt = this.#countedMs;
    for (const { held } of groups.shortlists.get('leasing'))
      for (const position of held.values())
        if (position.lease && !this.#ages.has(position)) this.#ages.set(position, { since: this.#countedMs });
  }

  /** A new leader's term has begun. It allows each lease a third of its time, but only once for each renewal. */
  noteFailover(groups: GroupTable): void {
    for (const { row, held } of groups.all) {
      const graceMs = Math.min(row.leaseMs, Math.max(row.leaseMs / 3, leastGraceMs));
      for (const position of held.values()) {
        const age = this.#ages.get(position);
        if (age) age.sparedUntil ??= this.#countedMs + graceMs;
      }
    }
  }

  /** How much is left of the lease of a committed position. */
  leftMs(position: Position, leaseMs: number): number {
    const age = this.#ages.get(position);
    return age ? Math.max(0, Math.max(age.since + leaseMs, age.sparedUntil ?? 0) - this.#countedMs) : leaseMs;
  }
}
