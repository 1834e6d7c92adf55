/**
 * A new leader adds all the time since its own start to the newest reading of the stream clock (R47). That reading includes most of
 * this time already, so the clock leaps, and streams expire early.
 */

import * as real from '../../../actors/replication/applier.ts';

export * from '../../../actors/replication/applier.ts';

export class Applier extends real.Applier {
  constructor(...given: ConstructorParameters<typeof real.Applier>) {
    super(...given);
    const startedAt = this.streamClockSeenAt;
    Object.defineProperty(this, 'streamClockSeenAt', { get: () => startedAt, set: () => undefined });
  }
}
