/** `renew` is logged and answered, but does not restart the deadline (R53). A slow worker loses its lease. */

import * as real from '../../../database/decide/groups/deadlines.ts';
import type { GroupSettings, Position } from '../../../database/schema/groupRows.ts';

export * from '../../../database/decide/groups/deadlines.ts';

export class Deadlines extends real.Deadlines {
  readonly #leases = new Set<number>();

  override replace(settings: GroupSettings, position: Position, now: number): void {
    if (position.lease && this.#leases.has(position.lease.number)) return;
    if (position.lease) this.#leases.add(position.lease.number);
    super.replace(settings, position, now);
  }
}
