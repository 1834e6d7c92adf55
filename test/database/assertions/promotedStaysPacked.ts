/** A seeded bug: a packed job that gets a timer becomes a row, but also stays in its block. */
import type { Stream } from '../../../database/schema/packing.ts';
import * as real from '../../../database/table/streams/storedStreams.ts';

export * from '../../../database/table/streams/storedStreams.ts';

export class StoredStreams extends real.StoredStreams {
  override promote(stream: Stream): void {
    this.rows.set(stream);
  }
}
