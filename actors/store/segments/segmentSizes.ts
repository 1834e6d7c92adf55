/**
 * Chooses the size of a new segment file (R-D1).
 *
 * A node without peers starts with a segment of 512 KiB, and a quiet log goes back to a small one (compaction/quietClosing.ts). Each later
 * one is then twice as large as its predecessor, and large enough for the write that waits for it, until the full size is reached.
 *
 * On a disk with space for fewer than eight full segments, every new one has the full size. The reserve (R38) is counted in whole
 * segments, and a small one could leave a remainder that the log cannot use.
 */
import type { Disk, DiskCallback, DiskFile } from '../../ports.ts';
import { segmentName } from './segmentFiles.ts';

export interface SegmentSizes {
  /** The full size of a segment file. It must hold the largest group that is ever written; see `maxGroupBytes`. */
  readonly segmentBytes: number;
  /** The size of a new log's first segment. Default: the full size. */
  readonly firstSegmentBytes?: number | undefined;
}

/** A disk needs space for this many full segments to get a small one. That is more than the reserve of a log that is still small. */
const minFreeSegments = 8;

const smallestShare = 1 / 64;
const sectorBytes = 512;

export const allowsSmallSegments = (freeBytes: number, { segmentBytes }: SegmentSizes): boolean =>
  freeBytes >= minFreeSegments * segmentBytes;

export const firstSegmentSize = ({ segmentBytes, firstSegmentBytes = segmentBytes }: SegmentSizes): number =>
  Math.min(firstSegmentBytes, segmentBytes);

/** The size of the smallest segment that holds `bytes`. */
export function segmentSizeFor(bytes: number, { segmentBytes, firstSegmentBytes }: SegmentSizes): number {
  let size = firstSegmentBytes ?? Math.ceil((smallestShare * segmentBytes) / sectorBytes) * sectorBytes;
  while (size < bytes) size *= 2;
  return Math.min(size, segmentBytes);
}

/** Creates a segment of the size `bytes`, or of the full size if the disk has little free space. */
export function createSegment(
  disk: Disk,
  segment: number,
  bytes: number,
  sizes: SegmentSizes,
  done: DiskCallback<DiskFile>,
): void {
  const { segmentBytes } = sizes;
  const name = segmentName(segment);
  if (bytes === segmentBytes) return disk.create(name, bytes, done);
  disk.space((space) => {
    const isTight = space.ok && space.value.totalBytes > 0 && !allowsSmallSegments(space.value.freeBytes, sizes);
    disk.create(name, isTight ? segmentBytes : bytes, done);
  });
}
