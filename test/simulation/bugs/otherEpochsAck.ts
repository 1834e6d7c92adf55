/**
 * A leader counts ACKs from any epoch (R9). In an older epoch the same index referred to a different entry, which the sender has
 * not overwritten yet.
 */

import * as real from '../../../actors/replication/leader/leader.ts';
import type { FrameReceived } from '../../../actors/runtime/events.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override acknowledged({ frame, ...received }: FrameReceived<'ack'>): void {
    super.acknowledged({ ...received, frame: { ...frame, epoch: this.epoch } });
  }
}
