/**
 * A leader ignores when a write was first attempted (R10d). A retry that arrives after its key was evicted is treated as a new
 * write.
 */
import * as real from '../../../protocol/dedup/keyTable.ts';

export * from '../../../protocol/dedup/keyTable.ts';

export class KeyTable extends real.KeyTable {
  override mayHaveForgotten(): boolean {
    return false;
  }
}
