/** A progress line that is erased when the work is done. It is shown only on a terminal. */
import type { WriteStream } from 'node:tty';

const everyMs = 200;

export class Progress {
  readonly #stream: WriteStream;
  #toldAt = performance.now();
  #isShown = false;

  constructor(stream: WriteStream) {
    this.#stream = stream;
  }

  tell(words: () => string): void {
    if (!this.#stream.isTTY || performance.now() - this.#toldAt < everyMs) return;
    this.#toldAt = performance.now();
    this.#isShown = true;
    this.#stream.write(`\r\x1b[K${words().slice(0, (this.#stream.columns || 80) - 1)}`);
  }
  clear(): void {
    if (this.#isShown) this.#stream.write('\r\x1b[K');
    this.#isShown = false;
  }
}
