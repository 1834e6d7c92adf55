/** A new leader ends all leases at once (R58). Their workers lose their work, and each lease counts as a failure. */

import * as real from '../../../database/decide/groups/deadlines.ts';
import { groupLimits } from '../../../database/schema/groupRows.ts';
import type { GroupTable } from '../../../database/table/groups/table.ts';

export * from '../../../database/decide/groups/deadlines.ts';

export class Deadlines extends real.Deadlines {
  override startAll(groups: GroupTable, now: number): void {
    super.startAll(groups, now - groupLimits.maxWaitMs);
  }
}
