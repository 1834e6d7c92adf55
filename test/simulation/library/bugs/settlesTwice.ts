/** A worker that stops settles its leases twice. That breaks an invariant, but does no other harm, because the worker is ending anyway. */
import * as real from '../../../../client/workers/heldLease.ts';

export class HeldLease extends real.HeldLease {
  override async settle(): Promise<void> {
    await super.settle();
    if (this.context.stopping.aborted) await super.settle();
  }
}
