/**
 * A node gives up on the next message (R56) before it looks for a gap (R57). If the message that failed has been trimmed, a
 * healthy one becomes the dead letter.
 */

import * as real from '../../../database/decide/groups/delivery.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { GroupSettings, Position } from '../../../database/schema/groupRows.ts';
import { hasUsedAllTries } from '../../../database/table/groups/failures.ts';

export * from '../../../database/decide/groups/delivery.ts';

export class Delivery extends real.Delivery {
  readonly #hasUsedAllTries: boolean;

  constructor(settings: GroupSettings, position: Position) {
    super(settings, position);
    this.#hasUsedAllTries = hasUsedAllTries(settings, position);
  }
  override take(chunks: readonly StreamChunk[], asked: real.StreamNow): real.Outcome | null {
    const outcome = super.take(chunks, asked);
    const [chunk] = chunks;
    const value = chunk?.messages[0];
    if (outcome?.kind !== 'lost' || !this.#hasUsedAllTries || !value) return outcome;
    return { kind: 'dead', message: { offset: chunk.at + 1, count: chunk.earlier + 1, value, time: chunk.time } };
  }
}
