/** A checkpoint leaves out the timers (R49, R71). A node that starts from it does not know them, and as the leader never fires them. */

import type { CheckpointOperation } from '../../../database/schema/operations.ts';
import * as real from '../../../database/table/checkpoint.ts';

export * from '../../../database/table/checkpoint.ts';

export class Checkpoint extends real.Checkpoint {
  override nextPart(): CheckpointOperation {
    return { ...super.nextPart(), timers: [] };
  }
}
