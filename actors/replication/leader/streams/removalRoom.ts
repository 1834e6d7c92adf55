/**
 * Decides whether full disks have space for another removal (R38). Removals must leave the working space to the trim that frees their data.
 *
 * Another program may have taken that space already. A removal is then the only way to make the trim smaller, so there
 * is a small overdraft. It is paid back when the log's start has passed the entries that used it.
 */
import type { Index } from '../../../../protocol/epoch.ts';
import type { Batch } from '../../../../protocol/formats/batch.ts';
import type { Core } from '../../core.ts';

/** As shares of a segment. The leader's cleanup leaves half of the overdraft to the operator. */
const overdraft = { client: 1 / 8, leader: 1 / 16 };

export class RemovalRoom {
  readonly #core: Core;
  #overdrawn: { readonly bytes: number; readonly upTo: Index } = { bytes: 0, upTo: 0 };

  constructor(core: Core) {
    this.#core = core;
  }

  allows(writer: keyof typeof overdraft): boolean {
    const { bytes, working, last, segmentBytes } = this.#core.room;
    return bytes > working || (bytes > last && this.#overdrawnBytes < overdraft[writer] * segmentBytes);
  }

  /** Call this for each batch that is not part of a trim. */
  appended({ bytes, endIndex }: Batch): void {
    const { diskFull, room } = this.#core;
    if (diskFull && room.bytes <= room.working)
      this.#overdrawn = { bytes: this.#overdrawnBytes + bytes.length, upTo: endIndex };
  }

  get #overdrawnBytes(): number {
    return this.#core.start.index > this.#overdrawn.upTo ? 0 : this.#overdrawn.bytes;
  }
}
