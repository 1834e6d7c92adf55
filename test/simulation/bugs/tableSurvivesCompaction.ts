/** A node keeps its table when it commits a compacted batch (R134). That batch has lost its deletions, so those streams come back. */
import * as real from '../../../database/table/committed.ts';

export * from '../../../database/table/committed.ts';

export class CommittedStreams extends real.CommittedStreams {
  override after(): real.CommittedStreams {
    return this;
  }
}
