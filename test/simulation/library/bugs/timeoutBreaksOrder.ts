/** A handler that times out loses its place at once. If it ignores its signal, the next job of its sequence runs beside it. */

import type { Lease } from '../../../../client/wire.ts';
import type { LeaseClaim, LeaseContext } from '../../../../client/workers/context.ts';
import * as real from '../../../../client/workers/heldLease.ts';

export class HeldLease extends real.HeldLease {
  constructor(lease: Lease, claim: LeaseClaim, context: LeaseContext) {
    super(lease, claim, { ...context, work: { ...context.work, keepsOrder: () => false } });
  }
}
