/**
 * Retention measures the age of messages by the wall clock times in the writes (R37). If the clocks jump a day ahead,
 * messages written a minute ago are removed.
 */

import * as real from '../../../actors/replication/core.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/core.ts';

export class Core extends real.Core {
  #shown = 0;

  override get time(): number {
    return Math.max(super.time, this.#shown);
  }
  override commitTo(index: Index): void {
    const batches = this.log.batchesAfter(this.log.commit, Number.POSITIVE_INFINITY);
    for (const batch of batches === 'cold' ? [] : batches)
      for (const { write } of batch.writes()) this.#shown = Math.max(this.#shown, Math.floor(write.physicalSeconds));
    super.commitTo(index);
  }
}
