/** A node goes by its own wall clock, whatever the majority's say (R101). A wrong clock then fires timers early. */
import * as real from '../../../actors/runtime/agreedClock.ts';

export class AgreedClock extends real.AgreedClock {
  override now(): number {
    this.agreed = null;
    return super.now();
  }
  override latest(): number {
    return this.now();
  }
}
