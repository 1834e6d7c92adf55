/**
 * Bounds the memory that the live readers of streams use together.
 *
 * An idle reader needs only a few kilobytes, but one that is sending holds a whole piece until its client has taken it.
 *
 * - A reader reserves memory for a piece before it reads. If none is free, readers wait in the order in which they came.
 * - Waiting readers start in a later turn of the event loop, so a message for thousands of them does not hold up peer traffic.
 * - Slow clients cannot block the others for long. While readers wait, those that have held a piece for `holdMs` are disconnected
 *   until half of the budget is free. They lose nothing, because they continue from their offset.
 * - Reads from the archive may reserve only a quarter of the budget, so a bucket that hangs does not hold up the other readers.
 */

import { LimitedReads } from './limitedReads.ts';
import { pieceBytes } from './limits.ts';

interface Limits {
  readonly maxLiveBytes: number;
  readonly holdMs: number;
}

interface Unsent {
  readonly bytes: number;
  readonly since: number;
  disconnect(): void;
}

const checksPerHold = 10;

export class LiveReaders {
  readonly #limits: Limits;
  readonly #waiting = new Set<() => void>();
  /** Oldest first. */
  readonly #unsent = new Set<Unsent>();
  readonly #archiveReads: LimitedReads;
  #unsentBytes = 0;
  #reading = 0;
  #turn: NodeJS.Immediate | undefined;
  #check: NodeJS.Timeout | undefined;

  constructor(limits: Limits) {
    this.#limits = limits;
    this.#archiveReads = new LimitedReads(limits.maxLiveBytes / 4 / pieceBytes, setImmediate);
  }

  /** Runs `read` once there is memory for a piece. Pass what it has read to `hold` within the same turn. */
  async read<T>(read: () => Promise<T>): Promise<T> {
    if (this.#waiting.size === 0 && this.#hasRoom) this.#reading++;
    else
      await new Promise<void>((begin) => {
        this.#waiting.add(begin);
        this.#callTurn();
      });
    try {
      return await read();
    } finally {
      this.#reading--;
      this.#callTurn();
    }
  }

  /** Like `read`, for a piece that may come from the archive. */
  readArchive<T>(read: () => Promise<T>): Promise<T> {
    return this.#archiveReads.run(() => this.read(read));
  }

  /** Counts `bytes` until `sent` resolves. */
  async hold(bytes: number, sent: Promise<void>, disconnect: () => void): Promise<void> {
    const unsent = { bytes, since: performance.now(), disconnect };
    this.#unsent.add(unsent);
    this.#unsentBytes += bytes;
    await sent;
    this.#release(unsent);
    this.#callTurn();
  }

  get #hasRoom(): boolean {
    return this.#unsentBytes + this.#reading * pieceBytes < this.#limits.maxLiveBytes;
  }
  #release(unsent: Unsent): void {
    if (this.#unsent.delete(unsent)) this.#unsentBytes -= unsent.bytes;
  }

  #callTurn(): void {
    if (this.#waiting.size > 0) this.#turn ??= setImmediate(() => this.#takeTurn());
  }
  #takeTurn(): void {
    const { maxLiveBytes, holdMs } = this.#limits;
    this.#turn = undefined;
    for (const unsent of this.#unsent) {
      if (this.#unsentBytes <= maxLiveBytes / 2 || performance.now() - unsent.since < holdMs) break;
      this.#release(unsent);
      unsent.disconnect();
    }
    for (const begin of this.#waiting) {
      if (!this.#hasRoom) break;
      this.#waiting.delete(begin);
      this.#reading++;
      begin();
    }
    clearTimeout(this.#check);
    if (this.#waiting.size > 0) this.#check = setTimeout(() => this.#callTurn(), holdMs / checksPerHold);
  }
}
