/**
 * A command's buffered standard output.
 *
 * - A fast writer waits for the reader (backpressure), so little is buffered. Output from one event loop turn is one write.
 * - Control characters are escaped, because anyone who writes to the log chooses what is printed. Only the messages of `read` reach
 *   a pipe or a file as they are.
 * - If the pipe is closed or the disk is full, `onFailure` is called with the `ExitError` that the command should exit with.
 */

import { createWriteStream, fstatSync } from 'node:fs';
import type { Writable } from 'node:stream';
import { neverWaitFor } from '../../server/logging/standardOutput.ts';
import { visible, visibleLines } from '../../server/logging/visible.ts';
import type { OutputStream } from './command.ts';
import { ExitError } from './exitError.ts';
import { fileError } from './inputs.ts';

const pieceLength = 64 * 1024;

export class Output {
  readonly #isTerminal: boolean;
  readonly #isJson: boolean;
  readonly #stream: Writable;
  readonly #fail: (error: NodeJS.ErrnoException) => void;
  #waiting = '';
  #hasFailed = false;
  #written: Promise<void> = Promise.resolve();

  constructor(stream: OutputStream, isJson: boolean, onFailure: (error: unknown) => void) {
    const { fd, isTTY = false } = stream;
    this.#isTerminal = isTTY;
    this.#isJson = isJson;
    // When it is redirected to a file, process.stdout ignores a short write, so a disk that fills up could go unnoticed.
    this.#stream =
      fd !== undefined && fstatSync(fd).isFile() ? createWriteStream('', { fd, autoClose: false }) : stream;
    this.#fail = (error) => {
      this.#hasFailed = true;
      onFailure(error.code === 'EPIPE' ? new ExitError('brokenPipe') : fileError('standard output', error));
    };
    neverWaitFor(stream);
    this.#stream.on('error', this.#fail);
  }

  /** Resolves when the output can accept more. */
  say(text: string): Promise<void> {
    return this.#add(visibleLines(text, this.#isJson));
  }

  /** Prints a message of the log and a line break. Resolves when the output can accept more. */
  sayMessage(message: string): Promise<void> {
    return this.#add(this.#lineOf(message));
  }

  /** Resolves with true once the operating system has taken all of the message, or with false if it has refused. */
  async sayMessageNow(message: string): Promise<boolean> {
    this.#waiting += this.#lineOf(message);
    await this.flush();
    return !this.#hasFailed;
  }

  #lineOf(message: string): string {
    return `${this.#isTerminal ? visible(message, this.#isJson) : message}\n`;
  }

  async #add(text: string): Promise<void> {
    if (this.#waiting === '') setImmediate(() => this.flush());
    this.#waiting += text;
    if (this.#waiting.length >= pieceLength) await this.flush();
  }

  /** Resolves when everything has been written, or the write has failed. */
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
