/** A job that is released goes to the back of the queue, behind all that came after it. */
import type { Lease } from '../../../../client/wire.ts';
import * as real from '../../../../client/workers/groupCalls.ts';

export * from '../../../../client/workers/groupCalls.ts';

export class GroupCalls extends real.GroupCalls {
  override release(lease: Lease): Promise<unknown> {
    return super.release(lease, 'back');
  }
}
