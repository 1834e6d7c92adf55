/**
 * A configuration takes effect when it is committed, not when it is appended (R26). The nodes then switch at different times,
 * and the old voters can commit or elect independently of the new ones.
 */
import * as real from '../../../protocol/logicalLog.ts';

export * from '../../../protocol/logicalLog.ts';

export class LogicalLog extends real.LogicalLog {
  constructor(...args: ConstructorParameters<typeof real.LogicalLog>) {
    super(...args);
    const { configurations } = this;
    Object.defineProperty(configurations, 'newest', { get: () => configurations.committedAt(this.commit) });
  }
}
