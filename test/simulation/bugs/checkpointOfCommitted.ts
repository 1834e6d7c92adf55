/**
 * A checkpoint holds the rows of the committed table instead of those at the end of the log (R49). Applying it undoes the writes
 * that were still uncommitted.
 */

import type { Core } from '../../../actors/replication/core.ts';
import type { StreamWriter } from '../../../actors/replication/leader/streams/streamWriter.ts';
import * as real from '../../../actors/replication/leader/trimming/checkpointer.ts';
import type { Horizon } from '../../../actors/replication/leader/trimming/horizon.ts';

export * from '../../../actors/replication/leader/trimming/checkpointer.ts';

export class Checkpointer extends real.Checkpointer {
  constructor(core: Core, writer: StreamWriter, horizon: Horizon) {
    const committed: Pick<StreamWriter, 'table' | 'entryOf'> = {
      table: core.applier.table,
      entryOf: (own) => writer.entryOf(own),
    };
    super(core, committed as StreamWriter, horizon);
  }
}
