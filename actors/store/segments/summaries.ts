/**
 * Reads and writes the summary files, one next to each full segment.
 *
 * - Summaries are only a cache. One that has another version or does not match its segment is treated as missing.
 * - Their names have more digits than segment names.
 */

import {
  compactedHeaderBytes,
  decodeSegmentHeader,
  linkCrcOf,
  nextSegmentOf,
  type SegmentHeader,
  versionCrcOf,
} from '../../../protocol/formats/record.ts';
import type { Disk, DiskCallback, DiskFile } from '../../ports.ts';
import { segmentName, summaryName } from './segmentFiles.ts';
import {
  type Bounds,
  decodeKeys,
  decodeSummary,
  headBytesOf,
  type Summary,
  sameBounds,
  summaryHeaderBytes,
} from './summary.ts';

/** Enough to read the head of most summaries in one call. */
const firstReadBytes = 12 * 1024;
const atOnce = 16;
const keysAhead = 8;

/** A segment with a valid summary, which does not need to be read. */
export interface KnownSegment {
  readonly header: SegmentHeader;
  readonly fileBytes: number;
  /** The header of the following segment. */
  readonly next: SegmentHeader;
  readonly summary: Summary;
}

interface Header {
  readonly header: SegmentHeader;
  readonly fileBytes: number;
}

/** Reads the key digests from summaries in segment order, a few segments ahead of the consumer. */
export class KeysAhead {
  readonly #summaries: Summaries;
  readonly #wanted: (readonly [segment: number, known: KnownSegment])[];
  /** The total number of key digests. */
  readonly marks: number;
  readonly #read = new Map<number, Uint32Array | null>();
  #taker: { readonly segment: number; readonly take: (marks: Uint32Array | null) => void } | null = null;

  constructor(summaries: Summaries, wanted: readonly (readonly [segment: number, known: KnownSegment])[]) {
    this.#summaries = summaries;
    this.#wanted = [...wanted];
    this.marks = wanted.reduce((sum, [, { summary }]) => sum + summary.keyMarks, 0);
    for (let i = 0; i < keysAhead; i++) this.#readNext();
  }

  /** Call this in the order of the segments. Those that a compacted file covers are left out. Yields null if reading fails. */
  take(segment: number, take: (marks: Uint32Array | null) => void): void {
    while ((this.#wanted[0]?.[0] ?? Number.POSITIVE_INFINITY) <= segment) this.#readNext();
    this.#taker = { segment, take };
    this.#give();
  }

  #readNext(): void {
    const next = this.#wanted.shift();
    if (!next) return;
    const [segment, { summary }] = next;
    this.#summaries.keys(segment, summary, (marks) => {
      this.#read.set(segment, marks);
      this.#give();
    });
  }
  #give(): void {
    const taker = this.#taker;
    const marks = taker && this.#read.get(taker.segment);
    if (!taker || marks === undefined) return;
    this.#taker = null;
    this.#read.delete(taker.segment);
    this.#readNext();
    taker.take(marks);
  }
}

export class Summaries {
  readonly #disk: Disk;
  /** The fingerprint of the settings that summaries depend on. */
  readonly #stamp: number;

  constructor(disk: Disk, stamp: number) {
    this.#disk = disk;
    this.#stamp = stamp;
  }

  /** Loads the valid summaries of these segments, except for the newest two, because the end of the log is always read. */
  read(segments: readonly number[], names: readonly string[], done: (known: Map<number, KnownSegment>) => void): void {
    const all = new Set(names);
    const wanted = segments.slice(0, -2).filter((segment) => all.has(summaryName(segment)));
    const headers = new Map<number, Header>();
    const known = new Map<number, KnownSegment>();
    const isWanted = new Set(wanted);
    const ends = segments.filter((segment, i) => isWanted.has(segment) || isWanted.has(segments[i - 1] ?? 0));
    const readHeader = (segment: number, then: () => void): void =>
      this.#start(segmentName(segment), compactedHeaderBytes, (bytes, file) => {
        const header = bytes && decodeSegmentHeader(bytes, segment);
        if (file && header && typeof header === 'object') headers.set(segment, { header, fileBytes: file.bytes });
        file?.close();
        then();
      });
    const nextOf = (segment: number): Header | undefined => {
      const own = headers.get(segment);
      return own && headers.get(nextSegmentOf(own.header));
    };
    const readSummary = (segment: number, then: () => void): void =>
      this.#summary(segment, (summary) => {
        const [own, next] = [headers.get(segment) as Header, nextOf(segment) as Header];
        const bounds = this.bounds(own.header, next.header);
        if (summary && sameBounds(summary.bounds, bounds) && summary.end <= own.fileBytes)
          known.set(segment, { ...own, next: next.header, summary });
        then();
      });
    forEach(ends, readHeader, () => forEach(wanted.filter(nextOf), readSummary, () => done(known)));
  }

  /** Reads a summary's key digests. Yields null if they cannot be read. */
  keys(segment: number, { keysBytes }: Summary, done: (marks: Uint32Array | null) => void): void {
    this.#start(summaryName(segment), summaryHeaderBytes, (start, file) => {
      if (!start || !file) return done(null);
      file.read(summaryHeaderBytes + headBytesOf(start), keysBytes, (outcome) => {
        file.close();
        const marks = outcome.ok ? decodeKeys(start, outcome.value) : 'malformed';
        done(marks === 'malformed' ? null : marks);
      });
    });
  }

  bounds(header: SegmentHeader, next: SegmentHeader): Bounds {
    return { header: versionCrcOf(header), next: linkCrcOf(next), stamp: this.#stamp };
  }

  write(segment: number, bytes: Buffer, done: DiskCallback): void {
    this.remove(segment, () =>
      this.#disk.create(summaryName(segment), bytes.length, (created) => {
        if (!created.ok) return done(created);
        created.value.write(0, [bytes], (written) => {
          created.value.close();
          done(written);
        });
      }),
    );
  }
  /** Deletes a summary, so that the next startup reads the segment. */
  remove(segment: number, done: () => void): void {
    this.#disk.remove(summaryName(segment), done);
  }

  #summary(segment: number, done: (summary: Summary | null) => void): void {
    this.#start(summaryName(segment), firstReadBytes, (start, file) => {
      if (!start || !file) return done(null);
      const finish = (bytes: Buffer): void => {
        file.close();
        const summary = decodeSummary(bytes);
        done(summary === 'malformed' ? null : summary);
      };
      const bytes = summaryHeaderBytes + headBytesOf(start);
      if (bytes <= start.length || bytes > file.bytes) return finish(start);
      file.read(0, bytes, (outcome) => finish(outcome.ok ? outcome.value : start));
    });
  }

  /** Reads the start of a file and leaves the file open. Yields null on failure. */
  #start(name: string, bytes: number, done: (start: Buffer | null, file: DiskFile | null) => void): void {
    this.#disk.open(name, (opened) => {
      if (!opened.ok) return done(null, null);
      const file = opened.value;
      file.read(0, Math.min(bytes, file.bytes), (outcome) => done(outcome.ok ? outcome.value : null, file));
    });
  }
}

/** Runs `each` for every segment, at most `atOnce` at a time. */
function forEach(
  segments: readonly number[],
  each: (segment: number, then: () => void) => void,
  done: () => void,
): void {
  let next = 0;
  let running = 0;
  const goOn = (): void => {
    for (; running < atOnce && next < segments.length; running++) each(segments[next++] as number, finish);
    if (running === 0) done();
  };
  const finish = (): void => {
    running--;
    goOn();
  };
  goOn();
}
