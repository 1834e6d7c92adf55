/** A timer that is cheap to set often: it is rescheduled only if the new time is earlier than the pending one. */
import type { Clock } from '../ports.ts';

export class Wake {
  readonly #clock: Clock;
  readonly #fire: () => void;
  #timer: unknown;
  #at = Number.POSITIVE_INFINITY;
  /** The time at which the last firing was due. If it fired much later, this process was paused. */
  firedFor = 0;

  constructor(clock: Clock, fire: () => void) {
    this.#clock = clock;
    this.#fire = fire;
  }

  get isSet(): boolean {
    return this.#at !== Number.POSITIVE_INFINITY;
  }

  /** Makes the timer fire no later than `time`. It may fire earlier, so the callback must check what is due and set it again. */
  by(time: number): void {
    if (time >= this.#at) return;
    this.cancel();
    this.#at = time;
    this.#timer = this.#clock.setTimeout(
      () => {
        this.firedFor = this.#at;
        this.#at = Number.POSITIVE_INFINITY;
        this.#fire();
      },
      Math.max(0, time - this.#clock.now()),
    );
  }

  cancel(): void {
    if (this.isSet) this.#clock.clearTimeout(this.#timer);
    this.#at = Number.POSITIVE_INFINITY;
  }
}
