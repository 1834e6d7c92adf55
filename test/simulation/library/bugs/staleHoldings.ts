/** An opening goes on reporting the leases that its workers have given up. */
import * as real from '../../../../server/embedded/heldLeases.ts';

export class HeldLeases extends real.HeldLeases {
  override apply(report: real.LeaseReport): void {
    super.apply({ ...report, settled: [] });
  }
}
