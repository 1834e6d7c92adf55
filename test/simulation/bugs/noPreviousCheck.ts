/**
 * A follower checks only the index of the preceding entry, not its epoch (R7). Logs that share an entry can then differ before
 * it, which breaks the log matching property (L2) and everything that depends on it.
 */

import type { Position } from '../../../protocol/epoch.ts';
import * as real from '../../../protocol/logicalLog.ts';

export * from '../../../protocol/logicalLog.ts';

export class LogicalLog extends real.LogicalLog {
  override holds(position: Position): boolean {
    return position.index <= this.last.index;
  }
}
