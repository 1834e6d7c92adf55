/**
 * Estimates how much the log can still grow on this disk, and whether that is less than the reserve (R38).
 *
 * The free space is measured only now and then. In between, the gauge subtracts the segments that the log has created since.
 */

import { reserveOf, roomToResumeOf, type TableSize } from '../../database/table/space.ts';
import type { Room } from '../../protocol/formats/frames.ts';
import type { SegmentedLog } from './segments/segments.ts';

/** With fewer segments than this above twice the reserve, the free space is measured often. */
const lowSegments = 8;

export class RoomGauge {
  table: TableSize;
  readonly #segments: SegmentedLog;
  /** What the log's `createdBytes` will be when no further segment fits on the disk. */
  #maxCreatedBytes = Number.POSITIVE_INFINITY;
  #reserve = 0;

  constructor(segments: SegmentedLog, table: TableSize) {
    this.table = table;
    this.#segments = segments;
  }

  measured(freeBytes: number): void {
    const { createdBytes, segmentBytes, isCreatingSegment } = this.#segments;
    const max = createdBytes + Math.floor(freeBytes / segmentBytes) * segmentBytes;
    // A segment that is being created may have taken its space already.
    const mayBeTaken = isCreatingSegment && this.#maxCreatedBytes > max;
    this.#maxCreatedBytes = mayBeTaken ? Math.min(this.#maxCreatedBytes, max + segmentBytes) : max;
    this.#updateReserve();
  }

  /** Call this only after a measurement. */
  get room(): Room {
    const bytes = Math.min(this.#bytes, Number.MAX_SAFE_INTEGER);
    return { bytes, reserve: this.#reserve, segmentBytes: this.#segments.segmentBytes };
  }
  get isLow(): boolean {
    return this.table.size > 0 && this.#bytes < 2 * this.#reserve + lowSegments * this.#segments.segmentBytes;
  }

  isFull(wasFull: boolean): boolean {
    if (this.isLow) this.#updateReserve();
    return this.#bytes < (wasFull ? roomToResumeOf(this.#reserve, this.#segments.segmentBytes) : this.#reserve);
  }

  get #bytes(): number {
    const { unusedBytes, createdBytes } = this.#segments;
    return unusedBytes + Math.max(0, this.#maxCreatedBytes - createdBytes);
  }
  /** This flushes the table's cache, which is too slow for every write on a disk with plenty of free space. */
  #updateReserve(): void {
    this.#reserve = Math.ceil(reserveOf(this.table, this.#segments.segmentBytes));
  }
}
