/**
 * A trim moves the log's start past the newest checkpoint of the stream table (R49). A node that starts afterwards does not know
 * the older streams.
 */

import * as real from '../../../actors/replication/leader/trimming/trimmer.ts';

export * from '../../../actors/replication/leader/trimming/trimmer.ts';

export class Trimmer extends real.Trimmer {
  override get needsTable(): boolean {
    return false;
  }
}
