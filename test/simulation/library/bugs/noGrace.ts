/** An embedded node lets a lease run out although its opening is alive and has reported it. */
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  override graceMsOf(): number {
    return 0;
  }
}
