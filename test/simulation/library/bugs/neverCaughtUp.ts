/** An opening does not tell a new node that it has read all answers of the old one. */
import * as real from '../../../../server/embedded/leaseReports.ts';

export class LeaseReports extends real.LeaseReports {
  override noteMove(): void {}
}
