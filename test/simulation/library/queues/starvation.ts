/** Checks that a job which keeps asking for a hold does not starve the others (L29). */
import { crashesOfSuspect, type Leases } from '../leases.ts';
import type { Hold, Row } from './board.ts';
import type { QueueWorld } from './world.ts';

/** A job may hold twice before it makes way, and then each tenant has its turn. */
const maxHolds = 8;

export class Starvation {
  readonly #world: QueueWorld;
  readonly #leases: Leases;
  /** For each ready stream, how often each other stream has held it back since the streams ahead of it last moved up. */
  readonly #suffered = new Map<Row, Map<Row, number>>();

  constructor(world: QueueWorld, leases: Leases) {
    this.#world = world;
    this.#leases = leases;
  }

  held({ row: holder, scope }: Hold): void {
    const { board, journal } = this.#world;
    journal.counts.queueHolds++;
    journal.tell(`${holder.name} holds its ${scope}`);
    this.#suffered.delete(holder);
    for (const row of board.lagging) {
      if (row === holder || (scope === 'tenant' && row.tenant !== holder.tenant)) continue;
      if (!this.#isReady(row)) {
        this.#suffered.delete(row);
        continue;
      }
      const counts = this.#suffered.get(row) ?? new Map<Row, number>();
      const count = (counts.get(holder) ?? 0) + 1;
      this.#suffered.set(row, counts.set(holder, count));
      if (count <= maxHolds) continue;
      journal.report('L29', `${holder.name} has held ${count} times while ${row.name} got no nearer to its turn`);
      return this.#suffered.clear();
    }
  }

  /** Call it when a lease has ended without a hold, and was not merely released. Those behind it have then moved up. */
  served({ tenant, priority }: Row): void {
    for (const row of this.#suffered.keys())
      if (priority < row.priority || (priority === row.priority && tenant === row.tenant)) this.#suffered.delete(row);
  }

  #isReady(row: Row): boolean {
    const { board } = this.#world;
    const isSuspect = this.#leases.crashesIn(board.groupId, row.id) >= crashesOfSuspect;
    const isLeased = row.lease !== undefined && !row.lease.end;
    return !isSuspect && !isLeased && row.backsOffSince === undefined && board.hasRoomFor(row);
  }
}
