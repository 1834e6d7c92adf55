/**
 * The newest stream batches, by their place in the segments. Consumers mostly read recent messages, and those of one stream are
 * scattered among the others, so each would otherwise take a disk read of its own.
 */
import type { Batch } from '../../../protocol/formats/batch.ts';
import { frameHeaderBytes, isBefore, type Place } from '../../../protocol/formats/record.ts';

/** An estimate of the memory that a batch takes besides its bytes. */
const overheadBytes = 256;

export class RecentBatches {
  readonly #maxBytes: number;
  /** In the order of the files. Each place is that of the batch's first byte. */
  #batches: (Place & { readonly bytes: Buffer })[] = [];
  #bytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** `place` is that of the batch's frame. */
  add({ type, bytes }: Batch, { segment, offset }: Place): void {
    if (type !== 'streams') return;
    this.#batches.push({ segment, offset: offset + frameHeaderBytes, bytes });
    this.#bytes += bytes.length + overheadBytes;
    if (this.#bytes <= this.#maxBytes) return;
    // Dropping an eighth at a time spreads the cost of copying the list.
    let count = 0;
    while (this.#bytes > (this.#maxBytes * 7) / 8)
      this.#bytes -= (this.#batches[count++]?.bytes.length ?? 0) + overheadBytes;
    this.#batches = this.#batches.slice(count);
  }

  forgetBefore(segment: number): void {
    this.#batches = this.#batches.filter((each) => each.segment >= segment);
    this.#bytes = this.#batches.reduce((sum, { bytes }) => sum + bytes.length + overheadBytes, 0);
  }

  /** Returns the bytes at this place of a segment, if one of the batches has them. */
  read(place: Place, length: number): Buffer | undefined {
    let [low, high] = [0, this.#batches.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBefore(place, this.#batches[middle] as Place)) high = middle;
      else low = middle + 1;
    }
    const batch = this.#batches[low - 1];
    if (batch?.segment !== place.segment) return undefined;
    const begin = place.offset - batch.offset;
    return begin + length <= batch.bytes.length ? batch.bytes.subarray(begin, begin + length) : undefined;
  }
}
