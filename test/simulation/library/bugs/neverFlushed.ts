/** A session's other writes do not send its jobs first, so they overtake them. */
import * as real from '../../../../client/queues/adding/outbox.ts';

export * from '../../../../client/queues/adding/outbox.ts';

export class Outbox extends real.Outbox {
  override flush(): boolean {
    return true;
  }
}
