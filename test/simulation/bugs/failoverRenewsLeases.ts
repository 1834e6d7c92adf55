/** Each new leader starts every lease again (R58). A dead worker's job then waits for as long as the leaders keep changing. */
import * as real from '../../../database/table/groups/leaseAges.ts';

export class LeaseAges extends real.LeaseAges {
  override count(): void {}
}
