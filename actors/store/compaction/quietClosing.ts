/**
 * Decides when a quiet log begins a new, small segment (R150).
 *
 * Only full segments are compacted, and a quiet log might never fill its last one. So that segment is closed at a checkpoint's first
 * part, which is where the horizon will be. A busy log fills its segments by itself, and would have to wait for small ones to grow.
 */
import { beginsCheckpoint } from '../../../database/table/committed.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';

/** A log is quiet if this window and the one before have seen less than a share of `quietGarbageBytes`. */
const windowMs = 1000;
const quietShare = 1 / 4;

export class QuietClosing {
  readonly #quietGarbageBytes: number;
  #window = 0;
  #bytes = 0;
  #previousBytes = 0;

  constructor(quietGarbageBytes: number) {
    this.#quietGarbageBytes = quietGarbageBytes;
  }

  /** Notes a batch that is about to be written to a log of this size. Returns whether it should begin a new segment. */
  note(batch: Batch, logBytes: number, now: number): boolean {
    const window = Math.floor(now / windowMs);
    if (window !== this.#window) {
      this.#previousBytes = window === this.#window + 1 ? this.#bytes : 0;
      this.#bytes = 0;
      this.#window = window;
    }
    const isQuiet = this.#previousBytes + this.#bytes < quietShare * this.#quietGarbageBytes;
    this.#bytes += batch.bytes.length;
    return isQuiet && logBytes >= this.#quietGarbageBytes && beginsCheckpoint(batch);
  }
}
