/** Reads streams from the segments, and keeps their index files up to date. */

import type { StreamRange } from '../../../database/reading/reading.ts';
import type { SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Place } from '../../../protocol/formats/record.ts';
import type { Disk } from '../../ports.ts';
import type { Exchanges, SegmentRange } from '../segments/exchanges.ts';
import type { SegmentReader } from '../segments/reader.ts';
import type { Bounds } from '../segments/summary.ts';
import { ChunkReader, type ChunksOutcome } from './chunkReader.ts';
import { IndexFiles } from './indexFiles.ts';
import { type Indexed, type Rebuild, StreamIndex } from './streamIndex.ts';

export interface BuiltIndex {
  readonly index: SegmentIndex;
  readonly bounds: Bounds;
}
export interface SegmentAccess {
  readonly reader: SegmentReader;
  readonly exchanges: Exchanges;
  isTrimmed(segment: number): boolean;
  /** Reads a full segment. Yields null if that fails. */
  buildIndex(segment: number, done: (built: BuiltIndex | null) => void): void;
}

/** Each search keeps a file open, and its reads compete with the log's writes. */
const searchesAtOnce = 4;

export class StreamStore {
  index = new StreamIndex();
  readonly #chunks: ChunkReader;
  readonly #files: IndexFiles;
  readonly #segments: SegmentAccess;
  /** The searches that are waiting for each index that is being rebuilt. */
  readonly #rebuilding = new Map<Indexed, ((index: SegmentIndex | null) => void)[]>();
  #searches = 0;
  #isStarting = false;
  readonly #waiting: (() => void)[] = [];

  constructor(disk: Disk, recentBytes: number, segments: SegmentAccess) {
    this.#chunks = new ChunkReader((place, bytes, done) => segments.reader.readBytes(place, bytes, done), recentBytes);
    this.#files = new IndexFiles(disk);
    this.#segments = segments;
  }

  /** Call this for every batch that is written. */
  written(batch: Batch, place: Place): void {
    this.index.append(batch, place);
    this.#chunks.written(batch, place);
  }

  /** Call this when a compacted file has taken the place of these segments. */
  replace(range: SegmentRange, indexed: Indexed | undefined): void {
    this.index.replace(range, indexed);
    this.#chunks.forgetBefore(range.next);
  }

  /**
   * Yields the writes of the range that still exist. A trim may delete a segment while the search looks at it, even one that has
   * nothing of the range. The index no longer lists that segment, so we search again. The same goes for a search that the exchange
   * of a file has overtaken (R140).
   */
  read(range: StreamRange, done: (outcome: ChunksOutcome) => void): void {
    const { exchanges, isTrimmed } = this.#segments;
    const again = (): void => this.read(range, done);
    this.#waiting.push(() => {
      const since = exchanges.count;
      this.#read(range, (outcome) => {
        this.#searches--;
        if (exchanges.hasSpoiled(since, outcome.kind !== 'chunks')) exchanges.repeat(since, again);
        else if (outcome.kind !== 'chunks' && isTrimmed(outcome.at.segment)) again();
        else done(outcome);
        this.#startSearches();
      });
    });
    this.#startSearches();
  }
  /** A search may end at once and call this again, which must not make the stack grow with the queue. */
  #startSearches(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    while (this.#searches < searchesAtOnce && this.#waiting.length > 0) {
      this.#searches++;
      this.#waiting.shift()?.();
    }
    this.#isStarting = false;
  }
  #read(range: StreamRange, done: (outcome: ChunksOutcome) => void): void {
    this.index.locate(range, this.#files, this.#rebuild, (found) => {
      if (typeof found !== 'number') return this.#chunks.read(found, done);
      done({ kind: 'damaged', at: { segment: found, offset: 0 }, why: `segment ${found} cannot be indexed` });
    });
  }

  /** Writes a segment's index file. If that fails, for example on a full disk, an index that is in memory stays there. */
  file(segment: number, { index, bounds }: BuiltIndex, rest: (goOn: () => void) => void, done: () => void): void {
    const steps = index.encodeInSteps(bounds);
    const goOn = (): void => {
      const step = steps.next();
      if (step.done) this.#write(segment, step.value, bounds, done);
      else rest(goOn);
    };
    goOn();
  }
  #write(segment: number, bytes: Buffer, bounds: Bounds, done: () => void): void {
    const indexed = this.index.get(segment);
    this.#files.write(segment, bytes, (isWritten) => {
      if (this.#segments.isTrimmed(segment) || this.index.get(segment) !== indexed)
        return this.#files.remove(segment, done);
      if (isWritten) this.index.filed(segment, bounds);
      done();
    });
  }
  remove(segment: number, done: () => void = () => {}): void {
    this.#files.remove(segment, done);
  }

  readonly #rebuild: Rebuild = (indexed, done) => {
    const { segment } = indexed;
    // The segment has been trimmed or replaced since the search began.
    if (this.index.get(segment) !== indexed) return done(null);
    const waiting = this.#rebuilding.get(indexed);
    this.#rebuilding.set(indexed, [...(waiting ?? []), done]);
    if (waiting) return;
    this.#segments.buildIndex(segment, (built) => {
      const finish = (): void => {
        const all = this.#rebuilding.get(indexed) ?? [];
        this.#rebuilding.delete(indexed);
        for (const each of all) each(built?.index ?? null);
      };
      if (built) this.#write(segment, built.index.encode(built.bounds), built.bounds, finish);
      else finish();
    });
  };
}
