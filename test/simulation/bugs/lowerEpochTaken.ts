/**
 * A follower that has promised a higher epoch keeps accepting the old leader's entries until the new leader contacts it (R3, R7),
 * so both leaders count it. lowerEpochTaken.writeQueue.ts removes the same check from the write queue.
 */

import { Follower } from '../../../actors/replication/follower.ts';
import * as real from '../../../actors/replication/pipeline.ts';
import type { PipelineEvent } from '../../../actors/runtime/events.ts';
import { service } from '../../../actors/runtime/system.ts';

export * from '../../../actors/replication/pipeline.ts';

export class Pipeline extends real.Pipeline {
  #before: Follower | null = null;

  override receive(event: PipelineEvent): void {
    const before = this.#before;
    if (this.role instanceof Follower) this.#before = this.role;
    else if (this.role.kind !== 'halted') this.#before = null;
    else if (before && event.type === 'append.received' && event.frame.epoch === before.epoch)
      return before.append(event);
    super.receive(event);
    if (before && this.role.kind === 'halted' && event.type === 'log.persisted') before.persisted();
  }
}

export const pipeline = service((input: real.PipelineInput, scope) => new Pipeline(input, scope));
