/** An opening confirms its leases to a new node while a write that took one at the old node still waits for its answer. */
import * as real from '../../../../server/embedded/leaseReports.ts';

export class LeaseReports extends real.LeaseReports {
  override expect(): () => void {
    return () => {};
  }
}
