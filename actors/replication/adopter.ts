/**
 * Log adoption (R5): before it appends anything, the winner of an election makes its log equal to the most complete log among
 * the nodes that promised it. The node that has that log is the donor. Raft needs no such step, because its voters refuse a
 * candidate with an outdated log.
 *
 * - The adopter replaces its own entries only after a point at which both logs agree.
 * - Adoption is complete when the *durable* log ends exactly at the position that the donor reported in its promise.
 */

import { type Epoch, type NodeId, type Position, samePosition } from '../../protocol/epoch.ts';
import type { FrameReceived, PipelineEvent } from '../runtime/events.ts';
import { tell } from '../runtime/system.ts';
import type { Core } from './core.ts';
import { Role } from './role.ts';

export class Adopter extends Role {
  override readonly kind = 'adopting';
  readonly epoch: Epoch;
  readonly donor: NodeId;
  readonly #target: Position;
  #done = false;

  constructor(core: Core, epoch: Epoch, donor: NodeId, target: Position) {
    super(core);
    this.epoch = epoch;
    this.donor = donor;
    this.#target = target;
    this.#fetch(core.log.hintBelow(target));
  }

  override receive(event: PipelineEvent): void {
    const { log } = this.core;
    switch (event.type) {
      case 'data.received':
        if (this.#isFromDonor(event)) this.#data(event);
        return;
      case 'fetchBack.received': {
        // The donor does not have the position that we asked to continue from. Its hint says where the logs might agree.
        const { hint } = event.frame;
        if (this.#isFromDonor(event)) this.#fetch(log.holds(hint) ? hint : log.hintBelow(hint));
        return;
      }
      case 'gone.received':
        if (this.#isFromDonor(event)) this.#fail();
        return;
      case 'peer.disconnected':
        if (event.peer === this.donor) this.#fail();
        return;
      case 'log.persisted':
        return this.#persisted();
    }
    super.receive(event);
  }

  #isFromDonor({ peer, frame }: FrameReceived<'data' | 'fetchBack' | 'gone'>): boolean {
    return peer === this.donor && frame.epoch === this.epoch;
  }

  #fetch(after: Position): void {
    this.core.send(this.donor, { kind: 'fetch', epoch: this.epoch, after });
  }

  #data({ frame }: FrameReceived<'data'>): void {
    const { core } = this;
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
    else this.#persisted();
  }

  #persisted(): void {
    const { log, storeIdle, scope } = this.core;
    if (this.#done || !storeIdle || !samePosition(log.last, this.#target)) return;
    this.#done = true;
    tell(scope, 'election', { type: 'log.adopted', epoch: this.epoch });
  }

  #fail(): void {
    if (this.#done) return;
    this.#done = true;
    tell(this.core.scope, 'election', { type: 'adoption.failed', epoch: this.epoch });
  }
}
