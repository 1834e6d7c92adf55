/**
 * Limits how many long reads of the log run at once. They share the thread pool with log writes and with reads for peers.
 * Processing a result occupies the event loop, so the next read is started through the turn scheduler.
 */
import type { Turns } from '../connections/turns.ts';

/** Node has four threads for file I/O, and this leaves one of them free. */
const readsMax = 3;

export class LongReads {
  readonly #turns: Turns;
  readonly #waiting: (() => void)[] = [];
  #underWay = 0;

  constructor(turns: Turns) {
    this.#turns = turns;
  }

  async run<T>(read: () => Promise<T>): Promise<T> {
    if (this.#underWay < readsMax) this.#underWay++;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      return await read();
    } finally {
      const next = this.#waiting.shift();
      if (next) void this.#turns.run(next);
      else this.#underWay--;
    }
  }
}
