/** When the time of `close()` is up, the worker drops its leases instead of releasing them. So a deploy counts as a crash. */
import * as real from '../../../../client/workers/heldLease.ts';

export class HeldLease extends real.HeldLease {
  override close(reason: Error): void {
    this.abandon(reason);
  }
}
