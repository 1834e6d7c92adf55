/**
 * Non-blocking output for standard streams that may not be read, such as a terminal paused with Ctrl-S or a stalled pipe.
 *
 * - No write waits for the reader, whereas Node's own writes to a terminal block. (Files are always ready.)
 * - At most `waitingBytesMax` are queued in memory. Further lines are dropped until the queue has drained, and `onRecovered` is
 *   then called with their number.
 *
 * Only a terminal's private `_handle` can make it non-blocking. If Node lacks that field, a paused terminal blocks the process.
 */
import { writeSync } from 'node:fs';
import type { Writable } from 'node:stream';

/** Thousands of lines: more than anyone scrolls back through, and enough for a log collector to restart. */
const waitingBytesMax = 4 * 1024 * 1024;

/** The longest delay between two attempts to write to a paused terminal. */
const retryMsMax = 50;

interface Terminal extends Writable {
  readonly isTTY?: boolean;
  readonly fd?: number;
  readonly _handle?: { setBlocking?(blocking: boolean): unknown };
}

/**
 * Makes writes to any of these streams that is a terminal queue up in memory while that terminal is paused.
 *
 * Non-blocking mode alone is not enough. If the user may not open the terminal by its name, as after `su`, libuv retries a
 * refused write in a busy loop. So we write to the file descriptor ourselves, except on Windows, whose console needs libuv.
 *
 * Only Node's private handle can switch the mode. Without it, all output still arrives, but a paused terminal blocks the process.
 */
export function neverWaitFor(...streams: readonly Terminal[]): void {
  for (const stream of streams) {
    const { isTTY, fd } = stream;
    if (!isTTY) continue;
    stream._handle?.setBlocking?.(false);
    if (fd === undefined || process.platform === 'win32') continue;
    const write: Writable['_write'] = (chunk, encoding, done) => writeAll(fd, Buffer.from(chunk, encoding), done);
    Object.assign(stream, { _write: write, _writev: undefined });
  }
}

/** Writes synchronously as much as the terminal accepts, so that output just before `process.exit` arrives. Retries the rest. */
function writeAll(fd: number, bytes: Buffer, done: (error?: Error) => void, retryMs = 1): void {
  let written = 0;
  try {
    while (written < bytes.length) written += writeSync(fd, bytes, written);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') return done(error as Error);
    const waitMs = written > 0 ? 1 : retryMs;
    setTimeout(() => writeAll(fd, bytes.subarray(written), done, Math.min(2 * waitMs, retryMsMax)), waitMs);
    return;
  }
  done();
}

export class StandardOutput {
  readonly #stream: Writable;
  #lostLines = 0;

  constructor(stream: Writable, onRecovered: (lostLines: number) => void) {
    this.#stream = stream;
    neverWaitFor(stream);
    stream.on('error', () => {}); // The reader has closed the stream.
    stream.on('drain', () => {
      const lost = this.#lostLines;
      this.#lostLines = 0;
      if (lost > 0) onRecovered(lost);
    });
  }

  write(line: string): void {
    if (this.#lostLines > 0 || this.#stream.writableLength > waitingBytesMax) this.#lostLines++;
    else this.#stream.write(line);
  }
}
