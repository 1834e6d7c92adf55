/** A worker does not say that it holds many leases. So a crash costs each of them a try, even those that had not begun. */
import * as real from '../../../../client/workers/groupCalls.ts';

export * from '../../../../client/workers/groupCalls.ts';

export class GroupCalls extends real.GroupCalls {
  override claim({ worker, max }: real.ClaimOptions): ReturnType<real.GroupCalls['claim']> {
    return super.claim({ worker, max });
  }
}
