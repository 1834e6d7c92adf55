/**
 * The stream indexes of all segments, which find the messages of one stream without reading those of others (search.ts).
 *
 * - Only committed batches are indexed, so an entry never has to be removed.
 * - The index of a segment is in memory until its file has been written. A missing or broken file is rebuilt when it is needed.
 */

import type { StreamRange } from '../../../database/reading/reading.ts';
import { SegmentIndex } from '../../../database/reading/segmentIndex.ts';
import type { Index, Lamport } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { frameHeaderBytes, type Place } from '../../../protocol/formats/record.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import { partitionPoint } from '../../../protocol/search.ts';
import type { SegmentRange } from '../segments/exchanges.ts';
import type { Bounds } from '../segments/summary.ts';
import type { IndexFiles } from './indexFiles.ts';
import { type Located, type LookUp, search } from './search.ts';

/** One version of a segment that holds `streams` or compacted batches, the first of them at the Lamport time `from`. */
export interface Indexed {
  readonly segment: number;
  readonly from: Lamport;
  /** The index in memory, or the bounds that its file must name. */
  source: SegmentIndex | Bounds;
}

/** Builds a segment's index by reading the segment. Yields null if it cannot be read. */
export type Rebuild = (indexed: Indexed, done: (index: SegmentIndex | null) => void) => void;

export class StreamIndex {
  #segments: Indexed[] = [];
  #uncommitted: { readonly batch: Batch; readonly place: Place }[] = [];

  /** Call this for every batch that is written. It replaces any batches from its index on. */
  append(batch: Batch, place: Place): void {
    while ((this.#uncommitted.at(-1)?.batch.endIndex ?? 0) >= batch.baseIndex) this.#uncommitted.pop();
    if (batch.type === 'streams' || batch.type === 'compacted') this.#uncommitted.push({ batch, place });
  }
  commitTo(commit: Index): void {
    let count = 0;
    for (const { batch, place } of this.#uncommitted) {
      if (batch.endIndex > commit) break;
      count++;
      if (this.#segments.at(-1)?.segment !== place.segment)
        this.#segments.push({ segment: place.segment, from: batch.baseLamport, source: new SegmentIndex() });
      const { source } = this.#segments.at(-1) as Indexed;
      invariant(source instanceof SegmentIndex, 'stream index', `segment ${place.segment} has been closed`);
      source.add(batch, place.offset + frameHeaderBytes);
    }
    if (count > 0) this.#uncommitted = this.#uncommitted.slice(count);
  }
  /** Adds a segment that startup took from its summary. */
  adopt(segment: number, from: Lamport, bounds: Bounds): void {
    this.#segments.push({ segment, from, source: bounds });
  }
  /** Forgets everything, because the log has been replaced (R34). */
  clear(): void {
    this.#segments = [];
    this.#uncommitted = [];
  }
  dropBefore(segment: number): void {
    this.#segments = this.#segments.filter((each) => each.segment >= segment);
  }
  /** Puts a compacted file in the place of a run. A search that is under way keeps the old list. */
  replace({ first, next }: SegmentRange, indexed: Indexed | undefined): void {
    const earlier = this.#segments.filter(({ segment }) => segment < first);
    const later = this.#segments.filter(({ segment }) => segment >= next);
    this.#segments = earlier.concat(indexed ?? [], later);
  }

  get(segment: number): Indexed | undefined {
    return this.#segments.find((each) => each.segment === segment);
  }
  get segmentsInMemory(): number[] {
    return this.#segments.filter(({ source }) => source instanceof SegmentIndex).map(({ segment }) => segment);
  }
  inMemory(segment: number): SegmentIndex | undefined {
    const source = this.get(segment)?.source;
    return source instanceof SegmentIndex ? source : undefined;
  }
  /** The segment's index file has been written, so its index can leave memory. */
  filed(segment: number, bounds: Bounds): void {
    for (const each of this.#segments) if (each.segment === segment) each.source = bounds;
  }

  /** Yields the entries of the range that still exist, or the number of a segment that cannot be read. */
  locate(range: StreamRange, files: IndexFiles, rebuild: Rebuild, done: (found: Located[] | number) => void): void {
    const segments = this.#segments;
    const lookUp: LookUp = (at, id, take) => {
      const indexed = segments[at] as Indexed;
      const { segment, source } = indexed;
      if (source instanceof SegmentIndex) return take(segment, source.find(id));
      files.find(segment, source, id, (found) => {
        if (found !== 'malformed') return take(segment, found);
        rebuild(indexed, (index) => (index ? take(segment, index.find(id)) : done(segment)));
      });
    };
    search(range, (time) => placeOf(segments, time), lookUp, done);
  }
}

/** The position of the last segment that begins at this time or earlier, or -1. A long log has thousands. */
function placeOf(segments: readonly Indexed[], time: Lamport): number {
  return partitionPoint(segments, ({ from }) => from <= time) - 1;
}
