/**
 * The clock that all nodes of a test cluster share. It ticks along with real time, and a test can advance it.
 *
 * Every timer fires in order and exactly when it is due. If the process stalls, the clock stalls with it, so a busy machine never
 * looks like a silent peer or a stuck disk.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { WallClock } from '../actors/ports.ts';
import { VirtualClock } from './virtualClock.ts';

/** While the clock is advanced, sockets and promises get a turn after each step of this length. */
const stepMs = 100;

export class TestClock extends VirtualClock {
  #tickedMs = 0;
  #immediate: NodeJS.Immediate | undefined;
  readonly #ticker = setInterval(() => {
    this.#tickedMs++;
    this.advance(1);
  }, 1);

  /** The time of day, plus all the time that was skipped. */
  readonly wallClock: WallClock;

  constructor(dateNow = () => Date.now()) {
    super();
    this.wallClock = { now: () => dateNow() + this.now() - this.#tickedMs };
  }

  /** A timer without a delay does not wait for the next tick. */
  override setTimeout(callback: () => void, delayMs: number): unknown {
    if (delayMs <= 0) {
      this.#immediate ??= setImmediate(() => {
        this.advance(0);
        this.#immediate = undefined;
      });
    }
    return super.setTimeout(callback, delayMs);
  }

  /** Lets `ms` pass as fast as the nodes can run. */
  async skip(ms: number): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= stepMs) {
      this.advance(Math.min(stepMs, leftMs));
      await nextTurn();
    }
  }

  stop(): void {
    clearInterval(this.#ticker);
    clearImmediate(this.#immediate);
  }
}
