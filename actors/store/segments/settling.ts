/**
 * Makes the end of a recovered log durable, so that it is safe to append to it.
 *
 * - Everything after the end is zeroed, so stale frames never follow the frames of later writes. A crash in the middle leaves
 *   a torn tail again, since zeroing cannot make a frame valid. Existing zeros are synced too, because those written by a killed
 *   recovery may exist only in the page cache.
 * - The last write is rewritten and fsynced. After kill -9 it may exist only in the page cache, and after a failed fsync (R-D2)
 *   Linux forgets that it never reached the disk. Earlier writes were fsynced before the last one began.
 */

import type { Place } from '../../../protocol/formats/record.ts';
import type { DiskFile } from '../../ports.ts';
import type { OpenSegments } from './openSegments.ts';
import { zeroParts } from './segmentFiles.ts';

/** `writeStart` is where the last write began. Calls back with the file that holds the end, and the next file if it exists. */
export function settle(
  segments: OpenSegments,
  { segment, offset: end }: Place,
  writeStart: Place,
  done: (file: DiskFile, next: DiskFile | null) => void,
): void {
  // The first segment always stays, because a folder without segments counts as a lost log.
  const firstUnused = end === 0 && segment > 1 ? segment : segment + 1;
  segments.discardIfShort(firstUnused, () =>
    segments.open(segment, (file) =>
      blank(segments, segment + 1, (next) => {
        const start = writeStart.segment === segment ? Math.min(writeStart.offset, end) : end;
        segments.read(segment, start, end - start, (lastWrite) => {
          const write = (dataEnd: number): void =>
            writeAndSync(segments, file, start, [lastWrite, ...zeroParts(dataEnd - end)], () => done(file, next));
          segments.endOfData({ segment, offset: end }, write);
        });
      }),
    ),
  );
}

/** Zeroes this segment and all later ones. */
function blank(segments: OpenSegments, segment: number, then: (first: DiskFile | null) => void): void {
  if (!segments.has(segment)) {
    then(null);
    return;
  }
  segments.open(segment, (file) => {
    const write = (end: number): void =>
      writeAndSync(segments, file, 0, zeroParts(end), () => blank(segments, segment + 1, () => then(file)));
    segments.endOfData({ segment, offset: 0 }, write);
  });
}

/** An ordinary write syncs only its own bytes. This also syncs the rest of the file, including the existing zeros. */
function writeAndSync(
  segments: OpenSegments,
  file: DiskFile,
  offset: number,
  parts: readonly Uint8Array[],
  then: () => void,
): void {
  const sync = (): void => file.write(0, [], segments.or(then));
  file.write(offset, parts, segments.or(sync));
}
