/**
 * What a process says on its standard streams, where nobody may be reading: a terminal that is held (Ctrl-S), a pipe whose
 * reader stands still.
 *
 * O1. No write waits for the reader: Node's own would to a terminal. (A file is always ready.)
 * O2. At most `waitingBytesMax` wait in memory. Further lines are dropped until the reader has taken those; then
 *     `onRecovered` hears how many are missing.
 */
import { writeSync } from 'node:fs';
import type { Writable } from 'node:stream';

/** Thousands of lines: more than a person scrolls back to, and seconds of a collector that restarts. */
const waitingBytesMax = 4 * 1024 * 1024;

/** The longest pause between two attempts to write to a terminal that is held. */
const retryMsMax = 50;

interface Terminal extends Writable {
  readonly isTTY?: boolean;
  readonly fd?: number;
  readonly _handle?: { setBlocking?(blocking: boolean): unknown };
}

/**
 * Makes writes to those of these streams that are terminals queue up in memory while the terminal is held.
 *
 * Non-blocking mode alone is not enough. If the user may not open the terminal by its name, as after `su`, libuv retries a
 * refused write in a busy loop. So we write to the file descriptor ourselves, except on Windows, whose console needs libuv.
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

/** Writes synchronously what the terminal takes, so that the last words before `process.exit` arrive, and the rest later. */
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
    stream.on('error', () => {}); // The reader has gone for good.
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
