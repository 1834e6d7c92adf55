/**
 * Turns: how long what clients want may keep the event loop in one go. Many requests may come at once on many connections,
 * one commit may answer a thousand of them, and a node that has just started takes long for each. Between turns the node's
 * timers and peers have their say, so that nobody takes a busy leader for a dead one.
 */
const turnMs = 10;
/** How many of them a turn may be put off for. */
const roundsMax = 50;

export class Turns {
  /** In the order of the calls. */
  readonly #later = new Set<() => void>();
  #soon: (() => void)[] = [];
  #endsAt: number | null = null;
  #givesWay = false;
  #roundsGiven = 0;

  /** Does it now; or, when this turn has been long, in one of the next ones, and then tells when it is done. */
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

  /** The same at the end of this round of the loop, when all that has come is read. */
  runSoon(work: () => void): void {
    if (this.#soon.push(work) === 1) setImmediate(this.#runAll);
  }
  readonly #runAll = (): void => {
    const all = this.#soon;
    this.#soon = [];
    for (const work of all) void this.run(work);
  };

  /** Somebody else waits for the loop to go round: the next turn is put off for one round, though never beyond `roundsMax`. */
  giveWay(): void {
    this.#givesWay = true;
  }

  #isOver(): boolean {
    const now = performance.now();
    if (this.#endsAt === null) {
      this.#endsAt = now + turnMs;
      setImmediate(this.#next);
    }
    return now >= this.#endsAt;
  }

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
