/**
 * The wall clock by which a node fires timers and stamps writes (R101). It is the node's own clock while that is near the agreed time.
 * Otherwise it is the agreed time, continued on the monotonic clock. So a step of the own clock has no effect, even before the next ping.
 */

import { type AgreedTime, isSettled } from '../../protocol/election/agreedTime.ts';
import type { Clock, WallClock } from '../ports.ts';

export class AgreedClock implements WallClock {
  /** The election sets this. It is null while there is no other clock to compare with. */
  agreed: AgreedTime | null = null;
  readonly #clock: Clock;
  readonly #own: WallClock;

  constructor(clock: Clock, own: WallClock) {
    this.#clock = clock;
    this.#own = own;
  }

  /** Whether the nodes have settled on one time. */
  get isAgreed(): boolean {
    return this.agreed !== null && isSettled(this.agreed);
  }

  /** The time that is stored, and that decides what is due. If the clocks disagree, it is the earlier one. */
  now(): number {
    return this.#timeBy('earliest');
  }
  /** The time from which a delay is counted. If the clocks disagree, it is the later one, because a late timer can be mended. */
  latest(): number {
    return this.#timeBy('latest');
  }

  #timeBy(end: 'earliest' | 'latest'): number {
    const own = this.#own.now();
    if (!this.agreed) return own;
    const agreed = this.#clock.now() + this.agreed[end];
    return Math.abs(own - agreed) <= this.agreed.toleranceMs ? own : agreed;
  }
}
