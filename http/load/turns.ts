/**
 * Time slicing: limits how long client work may hold the event loop in one turn. Many requests can arrive at once, one commit can
 * answer a thousand of them, and a node that has just started is slow at each. Timers and peer traffic run between turns, so a
 * busy leader is not mistaken for a dead one.
 */
const turnMs = 10;
/** The most iterations of the event loop by which a turn may be postponed. */
const roundsMax = 50;
const restFromMs = 2 * turnMs;
const restMsMax = 500;

export class Turns {
  /** The deferred work, in call order. */
  readonly #later = new Set<() => void>();
  #soon: (() => void)[] = [];
  #endsAt: number | null = null;
  #givesWay = false;
  #roundsGiven = 0;
  #beganAt = 0;
  readonly #rests: boolean;

  /**
   * With `rests`, a turn that has overrun is followed by a pause of the same length. Creating a segment takes a hundred iterations
   * of the event loop, so a leader would take its disk for stuck if all of them were long.
   */
  constructor({ rests = false } = {}) {
    this.#rests = rests;
  }

  /** Runs `work` now. If this turn is used up, it defers the work and returns a promise for its completion. */
  run(work: () => void): Promise<void> | undefined {
    if (this.#later.size === 0 && !this.#isOver()) {
      work();
      return undefined;
    }
    return new Promise((resolve, reject) => {
      this.#later.add(() => {
        try {
          work();
          resolve();
        } catch (bug) {
          reject(bug);
        }
      });
    });
  }

  /** Like `run`, but at the end of this iteration of the event loop, after all pending input has been read. */
  runSoon(work: () => void): void {
    if (this.#soon.push(work) === 1) setImmediate(this.#runAll);
  }
  readonly #runAll = (): void => {
    const all = this.#soon;
    this.#soon = [];
    for (const work of all) void this.run(work);
  };

  /** Counts time against this turn in advance. Call it from `work` if a promise's continuation will do the real work. */
  spend(ms: number): void {
    if (this.#endsAt !== null) this.#endsAt -= ms;
  }

  /** Yields to other work by postponing the next turn for one iteration of the event loop, up to `roundsMax` in a row. */
  postponeNextTurn(): void {
    this.#givesWay = true;
  }

  #isOver(): boolean {
    const now = performance.now();
    if (this.#endsAt === null) {
      this.#beganAt = now;
      this.#endsAt = now + turnMs;
      setImmediate(this.#rests ? this.#rest : this.#next);
    }
    return now >= this.#endsAt;
  }

  readonly #rest = (): void => {
    const tookMs = performance.now() - this.#beganAt;
    if (this.#later.size > 0 && tookMs >= restFromMs) setTimeout(this.#next, Math.min(tookMs, restMsMax));
    else this.#next();
  };

  readonly #next = (): void => {
    const givesWay = this.#givesWay && this.#later.size > 0 && this.#roundsGiven < roundsMax;
    this.#givesWay = false;
    this.#roundsGiven = givesWay ? this.#roundsGiven + 1 : 0;
    if (givesWay) {
      setImmediate(this.#next);
      return;
    }
    this.#endsAt = null;
    for (const work of this.#later) {
      if (this.#isOver()) return;
      this.#later.delete(work);
      work();
    }
  };
}
