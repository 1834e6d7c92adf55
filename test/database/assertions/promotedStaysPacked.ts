/** A seeded bug: a packed job that gets a timer becomes a row, but also stays in its block. */
import type { Stream } from '../../../actors/database/schema/packing.ts';
import * as real from '../../../actors/database/table/streams/storedStreams.ts';

export * from '../../../actors/database/table/streams/storedStreams.ts';

export class StoredStreams extends real.StoredStreams {
  override promote(stream: Stream): void {
    this.rows.set(stream);
  }
}
