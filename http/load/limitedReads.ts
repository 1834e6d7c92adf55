/** Limits how many reads run at once. The others wait in the order in which they came. */
export class LimitedReads {
  readonly #max: number;
  readonly #schedule: (begin: () => void) => unknown;
  readonly #waiting: (() => void)[] = [];
  #underWay = 0;

  /** Processing a result occupies the event loop, so a read that has waited is started through `schedule`. */
  constructor(max: number, schedule: (begin: () => void) => unknown) {
    this.#max = max;
    this.#schedule = schedule;
  }

  async run<T>(read: () => Promise<T>): Promise<T> {
    if (this.#underWay < this.#max) this.#underWay++;
    else await new Promise<void>((begin) => this.#waiting.push(begin));
    try {
      return await read();
    } finally {
      const next = this.#waiting.shift();
      if (next) this.#schedule(next);
      else this.#underWay--;
    }
  }
}
