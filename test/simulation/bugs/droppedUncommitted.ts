/**
 * Segments are deleted as soon as the trim entry is appended, before it is committed (R35). A later leader may not have that
 * entry, so the deleted data may still be needed.
 */

import * as real from '../../../actors/replication/core.ts';
import { tell } from '../../../actors/runtime/system.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/replication/core.ts';

export class Core extends real.Core {
  override report(sendingFrom: Index): void {
    super.report(sendingFrom);
    const { commit, configurations } = this.log;
    const { index: before } = configurations.newest.start;
    if (before > 1 && configurations.newestIndex > commit)
      tell(this.scope, 'writer', { type: 'log.drop', before, commit });
  }
}
