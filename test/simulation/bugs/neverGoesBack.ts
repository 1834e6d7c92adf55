/** A leader never moves a follower's next index back after a rejection (R7, R9), so a follower with a gap never catches up. */
import type { Index } from '../../../protocol/epoch.ts';
import * as real from '../../../protocol/progress.ts';

export * from '../../../protocol/progress.ts';

export class Progress extends real.Progress {
  override restart(_next: Index, now: number): void {
    super.restart(this.next, now);
  }
}
