/** A checkpoint leaves out the timers (R49, R71). A node that starts from it does not know them, and as the leader never fires them. */

import * as real from '../../../actors/protocol/streams/checkpoint.ts';
import type { CheckpointOperation } from '../../../actors/protocol/streams/operations.ts';

export * from '../../../actors/protocol/streams/checkpoint.ts';

export class Checkpoint extends real.Checkpoint {
  override nextPart(): CheckpointOperation {
    return { ...super.nextPart(), timers: [] };
  }
}
