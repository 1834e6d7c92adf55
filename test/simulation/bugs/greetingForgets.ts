/**
 * GREETED does not report which of the origin's writes the leader has appended (R24). Every write that was in flight when the
 * connection broke is resent and appended twice.
 */
import * as real from '../../../actors/replication/leader/leader.ts';

export * from '../../../actors/replication/leader/leader.ts';

export class Leader extends real.Leader {
  override appendedFrom(): number {
    return 0;
  }
}
