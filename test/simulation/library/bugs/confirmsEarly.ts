/** A suspect counts as running alone as soon as it arrives. If another job crashes the worker while it waits, it loses its last try. */

import type { Lease } from '../../../../client/wire.ts';
import type { LeaseClaim, LeaseContext } from '../../../../client/workers/context.ts';
import * as real from '../../../../client/workers/heldLease.ts';

export class HeldLease extends real.HeldLease {
  constructor(lease: Lease, claim: LeaseClaim, context: LeaseContext) {
    super(lease, claim, context);
    if (lease.crashes) context.calls.confirmSuspect({ ...lease, alone: true }).catch(() => {});
  }
}
