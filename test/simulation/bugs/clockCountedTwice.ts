/**
 * A new leader adds all the time since its own start to the newest reading of the stream clock (R47). That reading includes most of
 * this time already, so the clock leaps, and streams expire early.
 */

import * as real from '../../../actors/replication/core.ts';

export * from '../../../actors/replication/core.ts';

export class Core extends real.Core {
  constructor(...given: ConstructorParameters<typeof real.Core>) {
    super(...given);
    const startedAt = this.streamClockSeenAt;
    Object.defineProperty(this, 'streamClockSeenAt', { get: () => startedAt, set: () => undefined });
  }
}
