/** A node delivers the messages after a gap without noting the loss (R57). The trimmed ones vanish without a trace. */

import * as real from '../../../database/decide/groups/delivery.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { GroupSettings, Position } from '../../../database/schema/groupRows.ts';

export * from '../../../database/decide/groups/delivery.ts';

export class Delivery extends real.Delivery {
  readonly #settings: GroupSettings;
  readonly #position: Position;

  constructor(settings: GroupSettings, position: Position) {
    super(settings, position);
    this.#settings = settings;
    this.#position = position;
  }
  override take(chunks: readonly StreamChunk[], asked: real.StreamNow): real.Outcome | null {
    const outcome = super.take(chunks, asked);
    if (outcome?.kind !== 'lost') return outcome;
    const afterGap = new real.Delivery(this.#settings, { ...this.#position, ...outcome.upTo }).take(chunks, asked);
    return afterGap?.kind === 'deliver' ? afterGap : outcome;
  }
}
