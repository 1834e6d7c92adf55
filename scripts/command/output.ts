/**
 * What a command says on standard output.
 *
 * O1. Who says much waits for the reader, so little of it is in memory. What is said in one turn leaves in one piece.
 * O2. When the reader has gone, or the disk behind it is full, `onEnd` hears how the command is to end.
 */
import { createWriteStream, fstatSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { neverWaitFor } from '../standardOutput.ts';
import { Ending } from './ending.ts';
import { fileTrouble } from './inputs.ts';

const pieceLength = 64 * 1024;

export class Output {
  readonly #stream: Writable;
  readonly #fail: (error: NodeJS.ErrnoException) => void;
  #waiting = '';
  #written: Promise<void> = Promise.resolve();

  constructor(stream: Writable & { readonly fd?: number }, onEnd: (ending: unknown) => void) {
    const { fd } = stream;
    // When it is redirected to a file, process.stdout ignores a short write, so a disk that fills up could go unnoticed.
    this.#stream =
      fd !== undefined && fstatSync(fd).isFile() ? createWriteStream('', { fd, autoClose: false }) : stream;
    this.#fail = (error) =>
      onEnd(error.code === 'EPIPE' ? new Ending('unheard') : fileTrouble('standard output', error));
    neverWaitFor(stream);
    this.#stream.on('error', this.#fail);
  }

  /** Resolves when there is room for more. */
  async say(text: string): Promise<void> {
    if (this.#waiting === '') setImmediate(() => this.flush());
    this.#waiting += text;
    if (this.#waiting.length >= pieceLength) await this.flush();
  }

  /** Resolves when the reader has all, or has gone. */
  flush(): Promise<void> {
    const text = this.#waiting;
    this.#waiting = '';
    if (text === '' || this.#stream.errored) return this.#written;
    this.#written = new Promise((resolve) =>
      this.#stream.write(text, (error) => {
        if (error) this.#fail(error); // The error event may come too late for the exit code.
        resolve();
      }),
    );
    return this.#written;
  }
}
