/** The files of the log, oldest first. Their numbers have gaps where compaction has merged files (R139). */
import { type CompactedFile, framesOffsetOf, type Place } from '../../../protocol/formats/record.ts';
import { partitionPoint } from '../../../protocol/search.ts';

/** One version of a segment. A rewrite replaces this object, so its identity tells whether a file is still the same (R140). */
export interface LogFile {
  readonly segment: number;
  /** The offset at which its frames end, or 0 while it is blank. */
  end: number;
  /** The length of the file. */
  bytes: number;
  readonly compacted?: CompactedFile;
}

export const compactedLogFile = (segment: number, compacted: CompactedFile): LogFile => ({
  segment,
  end: compacted.bytes,
  bytes: compacted.bytes,
  compacted,
});

export const firstFrameOf = (file: LogFile): Place => ({ segment: file.segment, offset: framesOffsetOf(file) });

export class LogFiles {
  #files: LogFile[] = [];
  /** The bytes in use in all files but the newest. */
  #bytesBefore = 0;

  get all(): readonly LogFile[] {
    return this.#files;
  }
  /** The bytes in use in all files. */
  get usedBytes(): number {
    return this.#bytesBefore + (this.#files.at(-1)?.end ?? 0);
  }

  get(segment: number): LogFile | undefined {
    const file = this.#files[this.#placeOf(segment)];
    return file?.segment === segment ? file : undefined;
  }
  /** The offset at which the segment's frames end, or 0 if there is no such file. */
  endOf(segment: number): number {
    return this.get(segment)?.end ?? 0;
  }
  after(segment: number): LogFile | undefined {
    return this.#files[this.#placeOf(segment + 1)];
  }
  before(segment: number): LogFile | undefined {
    return this.#files[this.#placeOf(segment) - 1];
  }
  /** At most `count` files, starting with this segment or the next one that exists. */
  from(segment: number, count = Number.POSITIVE_INFINITY): LogFile[] {
    const at = this.#placeOf(segment);
    return this.#files.slice(at, at + count);
  }

  /** Adds the newest file. The `end` of earlier ones must not change any more. */
  add(file: LogFile): void {
    this.#bytesBefore = this.usedBytes;
    this.#files.push(file);
  }
  /** Forgets the files from segment `first` up to, but not including, `next`, and puts `file` in their place. */
  replace(first: number, next: number, file?: LogFile): void {
    const at = this.#placeOf(first);
    const removed = this.#files.splice(at, this.#placeOf(next) - at, ...(file ? [file] : []));
    this.#bytesBefore += removed.reduce((sum, { end }) => sum - end, file?.end ?? 0);
  }

  /** The position of the first file with at least this number. */
  #placeOf(segment: number): number {
    return partitionPoint(this.#files, (file) => file.segment < segment);
  }
}
