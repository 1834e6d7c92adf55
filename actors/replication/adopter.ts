/**
 * Log adoption (R5): before it appends anything, the winner of an election makes its log equal to the most complete log among
 * the nodes that promised it. The node that has that log is the donor. Raft needs no such step, because its voters refuse a
 * candidate with an outdated log.
 *
 * - The adopter replaces its own entries only after a point at which both logs agree.
 * - Adoption is complete when the *durable* log ends exactly at the position that the donor reported in its promise.
 */

import { type Epoch, type NodeId, type Position, samePosition } from '../protocol/epoch.ts';
import type { FrameReceived } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';
import type { Core, PipelineRole } from './core.ts';

export class Adopter implements PipelineRole {
  readonly kind = 'adopting';
  readonly epoch: Epoch;
  readonly donor: NodeId;
  readonly #target: Position;
  readonly #core: Core;
  #done = false;

  constructor(core: Core, epoch: Epoch, donor: NodeId, target: Position) {
    this.#core = core;
    this.epoch = epoch;
    this.donor = donor;
    this.#target = target;
    this.#fetch(core.log.hintBelow(target));
  }

  #fetch(after: Position): void {
    this.#core.send(this.donor, { kind: 'fetch', epoch: this.epoch, after });
  }

  /** The donor does not have the position that we asked to continue from. Its hint says where the logs might agree. */
  wentBack({ peer, frame }: FrameReceived<'fetchBack'>): void {
    if (peer !== this.donor || frame.epoch !== this.epoch) return;
    const { log } = this.#core;
    this.#fetch(log.holds(frame.hint) ? frame.hint : log.hintBelow(frame.hint));
  }

  gone({ peer, frame }: FrameReceived<'gone'>): void {
    if (peer === this.donor && frame.epoch === this.epoch) this.#fail();
  }

  data({ peer, frame }: FrameReceived<'data'>): void {
    if (peer !== this.donor || frame.epoch !== this.epoch) return;
    const core = this.#core;
    const { log } = core;
    const { batch, after } = frame;
    // Ignore a batch that does not directly follow `after`, or that goes beyond the target.
    if (batch.baseIndex !== after.index + 1 || batch.endIndex > this.#target.index) return;
    if (!log.holds(after)) {
      // If the donor has trimmed the entries that we could continue from, this batch replaces our whole log (R34).
      if (!frame.begins || !core.beginAnew(this.epoch, after, batch)) return;
    } else if (!log.has(batch)) core.write(this.epoch, after, batch);
    core.failpoints.reach('adoption.batch');
    tell(core.scope, 'election', { type: 'adoption.renewed' });
    if (frame.more) return;
    if (batch.endIndex < this.#target.index) this.#fetch(batch.end);
    else this.persisted();
  }

  persisted(): void {
    const { log, storeIdle, scope } = this.#core;
    if (this.#done || !storeIdle || !samePosition(log.last, this.#target)) return;
    this.#done = true;
    tell(scope, 'election', { type: 'log.adopted', epoch: this.epoch });
  }

  disconnected(peer: NodeId): void {
    if (peer === this.donor) this.#fail();
  }

  #fail(): void {
    if (this.#done) return;
    this.#done = true;
    tell(this.#core.scope, 'election', { type: 'adoption.failed', epoch: this.epoch });
  }
}
