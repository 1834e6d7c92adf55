/** An embedded node keeps a reported lease for as long as its opening exists. */
import type { Lease } from '../../../../database/schema/groupRows.ts';
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  override graceMsOf(lease: Lease): number {
    return super.graceMsOf(lease) && Number.POSITIVE_INFINITY;
  }
}
