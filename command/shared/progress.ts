/** A progress line that is erased when the work is done. It is shown only on a terminal. */

import { visible } from '../../server/logging/visible.ts';
import type { OutputStream } from './command.ts';

const everyMs = 200;

export class Progress {
  readonly #stream: OutputStream;
  #shownAt = performance.now();
  #isShown = false;

  constructor(stream: OutputStream) {
    this.#stream = stream;
  }

  tell(text: () => string): void {
    if (!this.#stream.isTTY || performance.now() - this.#shownAt < everyMs) return;
    this.#shownAt = performance.now();
    this.#isShown = true;
    this.#stream.write(`\r\x1b[K${visible(text()).slice(0, (this.#stream.columns || 80) - 1)}`);
  }
  clear(): void {
    if (this.#isShown) this.#stream.write('\r\x1b[K');
    this.#isShown = false;
  }
}
