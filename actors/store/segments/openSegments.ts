/** The segment files during recovery: which exist and which are open. Any I/O error is reported once and ends the recovery. */

import { unfinishedRewriteName } from '../../../protocol/formats/fileNames.ts';
import { encodeSegmentHeader, type Place, type SegmentHeader } from '../../../protocol/formats/record.ts';
import type { Disk, DiskCallback, DiskError, DiskFile } from '../../ports.ts';
import {
  copyFile,
  endOfData,
  freeQuarantine,
  indexName,
  segmentName,
  segmentsAmong,
  summaryName,
} from './segmentFiles.ts';
import { createSegment, firstSegmentSize, type SegmentSizes } from './segmentSizes.ts';

export class OpenSegments {
  readonly #disk: Disk;
  readonly #sizes: SegmentSizes;
  readonly #failed: (error: DiskError) => void;
  readonly #files = new Map<number, DiskFile>();
  /** Cached scans, by segment. A scan that started at `from` found only zeros after `end`. */
  readonly #zeros = new Map<number, { readonly from: number; readonly end: number }>();
  /** The names of all files in the data directory. */
  names: readonly string[] = [];
  /** The segment numbers, in ascending order, without those that are known to be covered. */
  numbers: readonly number[] = [];
  readonly #covered: number[] = [];
  /** The file that followed each one in the listing. */
  #successors: ReadonlyMap<number, number | undefined> = new Map();

  constructor(disk: Disk, sizes: SegmentSizes, failed: (error: DiskError) => void) {
    this.#disk = disk;
    this.#sizes = sizes;
    this.#failed = failed;
  }

  list(then: () => void): void {
    this.#disk.list(
      this.or((names) => {
        this.names = names;
        this.numbers = segmentsAmong(names);
        this.#successors = new Map(this.numbers.map((segment, i) => [segment, this.numbers[i + 1]]));
        then();
      }),
    );
  }

  has(segment: number): boolean {
    return this.numbers.includes(segment);
  }
  /** The first segment after this one that is missing although a later one exists, or 0 if there is none. */
  missingAfter(segment: number): number {
    const gap = this.numbers.filter((each) => each > segment).findIndex((each, i) => each !== segment + 1 + i);
    return gap < 0 ? 0 : segment + 1 + gap;
  }
  /** Notes that an intact compacted file covers all files between itself and `next`. From now on, nothing reads those. */
  cover(segment: number, next: number): void {
    const isCovered = (each: number): boolean => each > segment && each < next;
    if (!isCovered(this.#successors.get(segment) ?? next)) return;
    for (const each of this.numbers) if (isCovered(each)) this.#covered.push(each);
    this.numbers = this.numbers.filter((each) => !isCovered(each));
  }

  open(segment: number, then: (file: DiskFile) => void): void {
    const known = this.#files.get(segment);
    if (known) {
      then(known);
      return;
    }
    const take = (file: DiskFile): void => {
      this.#files.set(segment, file);
      then(file);
    };
    if (this.has(segment)) return this.#disk.open(segmentName(segment), this.or(take));
    createSegment(
      this.#disk,
      segment,
      segment === 1 ? firstSegmentSize(this.#sizes) : this.#sizes.segmentBytes,
      this.#sizes,
      this.or((file) => {
        this.numbers = [...this.numbers, segment].sort((a, b) => a - b);
        take(file);
      }),
    );
  }
  close(isWanted: (segment: number) => boolean = () => false): void {
    for (const [segment, file] of this.#files) {
      if (isWanted(segment)) continue;
      file.close();
      this.#files.delete(segment);
    }
  }

  read(segment: number, offset: number, bytes: number, then: (bytes: Buffer) => void): void {
    this.open(segment, (file) => {
      file.read(offset, Math.min(bytes, file.bytes - offset), this.or(then));
    });
  }
  /** Finds the offset at or after the given place from which the file is all zeros. Cached, because settling asks again. */
  endOfData({ segment, offset }: Place, then: (end: number) => void): void {
    const known = this.#zeros.get(segment);
    if (known && known.from <= offset) {
      then(Math.max(known.end, offset));
      return;
    }
    const note = (end: number): void => {
      this.#zeros.set(segment, { from: offset, end });
      then(end);
    };
    this.open(segment, (file) => endOfData(file, offset, this.or(note)));
  }
  /** Reads the file from `place` to its end. The result is empty if that part is all zeros. */
  dataAfter(place: Place, then: (data: Buffer) => void): void {
    const { segment, offset } = place;
    this.endOfData(place, (end) => {
      if (end === offset) then(Buffer.alloc(0));
      else this.read(segment, offset, Number.MAX_SAFE_INTEGER, then);
    });
  }

  /** If this unused segment is too short for the largest write, deletes it and all later ones. The newest goes first, to leave no gap. */
  discardIfShort(segment: number, then: () => void): void {
    if (!this.has(segment)) return then();
    const removeNewest = (): void => {
      const newest = this.numbers.at(-1) ?? 0;
      if (newest < segment) return then();
      this.close((each) => each !== newest);
      this.#zeros.delete(newest);
      this.numbers = this.numbers.slice(0, -1);
      this.#disk.remove(segmentName(newest), this.or(removeNewest));
    };
    this.open(segment, (file) => (file.bytes < this.#sizes.segmentBytes ? removeNewest() : then()));
  }

  /** Quarantines everything after `at`: renames the later segments and copies the one that is cut. Nothing is deleted. */
  quarantineAfter(at: Place, then: () => void): void {
    const aside = freeQuarantine(this.names);
    const isMoved = (segment: number): boolean => segment > at.segment || (segment === at.segment && at.offset === 0);
    const moved = this.numbers.filter(isMoved);
    const moveNext = (): void => {
      const segment = moved.shift();
      if (segment !== undefined)
        return this.#disk.rename(segmentName(segment), aside + segmentName(segment), this.or(moveNext));
      this.numbers = this.numbers.filter((each) => !isMoved(each));
      then();
    };
    this.close();
    this.#zeros.clear();
    if (at.offset === 0) return moveNext();
    this.open(at.segment, (file) =>
      copyFile(this.#disk, file, file.bytes, aside + segmentName(at.segment), this.or(moveNext)),
    );
  }

  /** Replaces a compacted file with its first `bytes`, under this header. One rename does that, as for any rewrite. */
  cutCompacted(header: SegmentHeader, bytes: number, then: () => void): void {
    const disk = this.#disk;
    const finish = (copy: DiskFile): void =>
      copy.write(0, [encodeSegmentHeader(header)], (written) => {
        copy.close();
        this.close();
        if (written.ok) disk.rename(unfinishedRewriteName, segmentName(header.number), this.or(then));
        else this.#failed(written.error);
      });
    const reopen = (): void => disk.open(unfinishedRewriteName, this.or(finish));
    this.open(header.number, (file) => copyFile(disk, file, bytes, unfinishedRewriteName, this.or(reopen)));
  }

  /** Deletes what an interrupted rewrite has left: its unfinished file, or the covered files with their caches (R139). */
  removeLeftovers(then: () => void): void {
    const ofCovered = this.#covered.flatMap((each) => [summaryName(each), indexName(each), segmentName(each)]);
    const wanted = new Set([unfinishedRewriteName, ...ofCovered]);
    // A segment's caches sort before it, so that a crash leaves none of them behind alone.
    const leftovers = this.names.filter((name) => wanted.has(name)).sort();
    this.names = this.names.filter((name) => !wanted.has(name));
    const removeNext = (): void => {
      const name = leftovers.shift();
      if (name === undefined) then();
      else this.#disk.remove(name, this.or(removeNext));
    };
    removeNext();
  }

  /** A disk callback that passes the value to `then`, or reports the error. */
  or<T>(then: (value: T) => void): DiskCallback<T> {
    return (outcome) => (outcome.ok ? then(outcome.value) : this.#failed(outcome.error));
  }
}
