/** A seeded bug: the listing of the jobs in one state reads only the rows. */
import type { StoredState } from '../../../database/schema/jobMetadata.ts';
import { sumOfState } from '../../../database/schema/packing.ts';
import * as real from '../../../database/table/streams/storedStreams.ts';

export * from '../../../database/table/streams/storedStreams.ts';

export class StoredStreams extends real.StoredStreams {
  override inState(low: string, high: string, state: StoredState) {
    return this.rows.pages.weighing(low, high, sumOfState(state));
  }
}
