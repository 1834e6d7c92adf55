/** Counts the bytes of the stream writes since the newest complete checkpoint began. The parts of checkpoints do not count (R151). */
import type { Index } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import type { LoggedWrite } from '../schema/loggedWrites.ts';

export class WritesSinceCheckpoint {
  bytes = 0;
  /** The first part of the newest checkpoint, and the count before it. A leader may leave that checkpoint unfinished. */
  #begun: { readonly index: Index; readonly bytes: number } | null = null;

  commit(batch: Batch, [first]: readonly LoggedWrite[]): void {
    const head = first?.firstStep.head;
    if (head?.kind === 'checkpoint') {
      if (head.summary) this.#begun = { index: batch.baseIndex, bytes: this.bytes };
    } else if (head) this.bytes += batch.bytes.length;
    else if (this.#begun && batch.configuration?.tableFrom === this.#begun.index) {
      this.bytes -= this.#begun.bytes;
      this.#begun = null;
    }
  }
}
