/** A seeded bug: the listing of the jobs in one state reads only the rows. */
import type { StoredState } from '../../../actors/protocol/jobs/marks.ts';
import { sumOfState } from '../../../actors/protocol/streams/packing.ts';
import * as real from '../../../actors/protocol/streams/storedStreams.ts';

export * from '../../../actors/protocol/streams/storedStreams.ts';

export class StoredStreams extends real.StoredStreams {
  override inState(low: string, high: string, state: StoredState) {
    return this.rows.pages.weighing(low, high, sumOfState(state));
  }
}
