/** The leader uploads entries before they are committed (R61). The bucket keeps them even if the next leader replaces them. */

import type { AnyActorRef } from 'xstate-pinned';
import * as real from '../../../actors/archive/localLog.ts';
import type { Task } from '../../../actors/archive/tasks.ts';
import type { Clock, LogLines } from '../../../actors/ports.ts';
import type { Pipeline } from '../../../actors/replication/pipeline.ts';
import type { LogFacts } from '../../../actors/runtime/archiveEvents.ts';
import type { Scope } from '../../../actors/runtime/system.ts';
import type { Index } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { LogicalLog } from '../../../protocol/logicalLog.ts';

export * from '../../../actors/archive/localLog.ts';

export class LocalLog extends real.LocalLog {
  readonly #scope: Scope;

  constructor(scope: Scope, clock: Clock, log: LogLines) {
    super(scope, clock, log);
    this.#scope = scope;
  }
  get #log(): LogicalLog {
    const pipeline = (this.#scope.system as AnyActorRef['system']).get('pipeline').getSnapshot().context as Pipeline;
    return pipeline.core.log;
  }
  override *facts(): Task<LogFacts> {
    return { ...(yield* super.facts()), commit: this.#log.last.index };
  }
  override *batchesAfter(after: Index, maxBytes: number): Task<readonly Batch[]> {
    const batches = this.#log.batchesAfter(after, maxBytes);
    return batches === 'cold' ? yield* super.batchesAfter(after, maxBytes) : batches;
  }
}
