/** A file is exchanged although an older snapshot is open (R141). A backup then lacks the streams that are deleted while it runs. */

import * as real from '../../../database/compaction/openSnapshots.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../database/compaction/openSnapshots.ts';

export class OpenSnapshots extends real.OpenSnapshots {
  override get oldest(): Index {
    return Number.POSITIVE_INFINITY;
  }
}
