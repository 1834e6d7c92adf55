/**
 * The donor's side of log adoption (R5): it sends this node's log to the candidate that it promised.
 *
 * It serves only the most recently promised epoch. The log cannot change until that epoch's leader writes to it.
 */

import type { Epoch, Index, NodeId } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { windowBytes } from '../../protocol/progress.ts';
import type { FrameReceived } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';
import type { Core } from './core.ts';

export class Donor {
  readonly #core: Core;
  /** The promised epoch, as long as it has no leader yet. Otherwise 0. */
  serves: Epoch = 0;

  constructor(core: Core) {
    this.#core = core;
  }

  fetched({ peer, frame: { epoch, after } }: FrameReceived<'fetch'>): void {
    const { log, damaged } = this.#core;
    if (epoch !== this.serves || damaged) return this.#core.send(peer, { kind: 'gone', epoch });
    if (after.index < log.beginning.index) return this.#read(peer, epoch, log.beginning.index);
    if (!log.holds(after)) {
      this.#core.send(peer, { kind: 'fetchBack', epoch, hint: log.hintBelow(after) });
      return;
    }
    this.#read(peer, epoch, after.index);
  }

  #read(peer: NodeId, epoch: Epoch, after: Index): void {
    const { log, scope } = this.#core;
    const batches = log.batchesAfter(after, windowBytes);
    if (batches !== 'cold') return this.serve(peer, epoch, batches);
    tell(scope, 'writer', {
      type: 'log.read',
      after,
      maxBytes: windowBytes,
      reply: (read) =>
        tell(scope, 'pipeline', { type: 'log.read-back', peer, purpose: 'data', epoch, after, batches: read }),
    });
  }

  serve(peer: NodeId, epoch: Epoch, batches: readonly Batch[]): void {
    if (epoch !== this.serves || batches.length === 0) return this.#core.send(peer, { kind: 'gone', epoch });
    const { log } = this.#core;
    for (const [i, batch] of batches.entries()) {
      const after = log.positionAt(batch.baseIndex - 1);
      // This is our oldest batch. A receiver that cannot continue from it replaces its whole log with it (R34).
      const begins = after.index > 0 && after.index === log.beginning.index;
      const more = i < batches.length - 1;
      this.#core.send(peer, { kind: 'data', epoch, after, batch, more, ...(begins && { begins }) });
    }
  }
}
