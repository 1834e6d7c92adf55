/** The deadline of a lease survives its acknowledgement (R55), and ends the next lease in that stream early. */

import * as real from '../../../database/decide/groups/deadlines.ts';
import type { GroupSettings, Position } from '../../../database/schema/groupRows.ts';

export * from '../../../database/decide/groups/deadlines.ts';

export class Deadlines extends real.Deadlines {
  /** The oldest lease in each stream whose deadline has not passed. */
  readonly #oldest = new Map<string, { readonly number: number; readonly since: number }>();

  override replace(settings: GroupSettings, position: Position, now: number): void {
    const { group, stream, lease } = position;
    const oldest = this.#oldest.get(`${group} ${stream}`);
    const survives = lease && oldest && oldest.number !== lease.number && now < oldest.since + settings.leaseMs;
    if (lease && !survives) this.#oldest.set(`${group} ${stream}`, { number: lease.number, since: now });
    super.replace(settings, position, survives ? oldest.since : now);
  }
}
