/**
 * Decides whether copying all kept streams once more could free anything (R51).
 *
 * The size of the log cannot tell, because a trim also writes checkpoints of keys, and copies some messages ahead. So this counts what
 * has been written apart from trims, and subtracts what is still kept.
 */

import { liveBytesOf } from '../../../../database/table/space.ts';
import type { Index } from '../../../../protocol/epoch.ts';
import type { Batch } from '../../../../protocol/formats/batch.ts';
import type { Core } from '../../core.ts';

/** Garbage is worth a round of copies once it reaches this share of the kept data. */
const minShare = 1 / 8;

export class Garbage {
  readonly #core: Core;
  #writtenBytes = 0;
  /** The newest entry that is not part of a trim. */
  #changedAt: Index = 0;
  /** The log's end when enough garbage was last found, and the count then. A new leader assumes that there is enough. */
  #found = { index: 0, bytes: Number.NEGATIVE_INFINITY };

  constructor(core: Core) {
    this.#core = core;
  }

  /** Call this for each batch that is not part of a trim. */
  appended({ bytes, endIndex }: Batch): void {
    this.#writtenBytes += bytes.length;
    this.#changedAt = endIndex;
  }

  /** False once the log holds only what trims have written. */
  get mayExist(): boolean {
    return this.#core.start.index <= this.#changedAt;
  }

  /** Starts a round of copies if there is enough new garbage. Returns whether a round is under way. */
  requestRound(): boolean {
    const { log, start, applier } = this.#core;
    const liveBytes = liveBytesOf(applier.table);
    const bytes = this.#writtenBytes - liveBytes;
    if (bytes - this.#found.bytes >= minShare * liveBytes) this.#found = { index: log.last.index, bytes };
    // The size of the kept data is an estimate, which may grow by more than was written.
    else this.#found.bytes = Math.min(this.#found.bytes, bytes);
    return start.index <= this.#found.index;
  }
}
