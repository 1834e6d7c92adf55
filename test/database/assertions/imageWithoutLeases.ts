/** A seeded bug: an image leaves out the positions of the running jobs. */
import * as real from '../../../database/table/packed/packedQueue.ts';

export * from '../../../database/table/packed/packedQueue.ts';

export class PackedQueue extends real.PackedQueue {
  override image(): real.PackedQueueImage {
    return { ...super.image(), running: [] };
  }
}
