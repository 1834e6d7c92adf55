/**
 * Maps log indexes to locations in the segment files. Its memory use is one item per uncommitted batch, plus 12 bytes of sparse
 * index per 64 KiB of log (about 6 KB per segment, whatever the message size), plus one jump for each truncation.
 *
 * - The exact location of every uncommitted live batch is known, and so is every point at which the log can be truncated (R7).
 * - A mark of the sparse index points to a live batch. Live batches are stored in log order. Anything between two neighbours is
 *   dead, because the later one replaced it.
 * - A reader that reaches the `from` of a jump continues at its `to`, so it never sees a dead batch.
 * - The log may start at any index (R34, R35). The entries up to `beginning` were committed and are no longer stored.
 */

import { type Index, type Lamport, type Position, samePosition, start } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { isBefore, type Place } from '../../../protocol/formats/record.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import { partitionPoint } from '../../../protocol/search.ts';
import type { SegmentStart } from '../../runtime/events.ts';
import { isInRange, type SegmentRange } from './exchanges.ts';
import { SparseIndex } from './sparseIndex.ts';

const markEveryBytes = 64 * 1024;

export interface Jump {
  readonly from: Place;
  readonly to: Place;
}

interface Recent {
  /** The end of the preceding batch. */
  readonly previous: Position;
  readonly place: Place;
}

export class Locations {
  /** One sparse index for each segment that has a live batch, in ascending order. */
  #sparseIndexes: SparseIndex[] = [];
  /** The uncommitted batches. Those before `#recentFrom` have been committed since. */
  readonly #recent: Recent[] = [];
  #recentFrom = 0;
  #jumps: Jump[] = [];
  #beginning: Position;
  #last: Position;
  #commit: Index;

  constructor(beginning: Position = start) {
    this.#beginning = beginning;
    this.#last = beginning;
    this.#commit = beginning.index;
  }

  /** The entry just before the first stored one. */
  get beginning(): Position {
    return this.#beginning;
  }
  /** The id of the first stored message, or 1 if the log is empty. */
  get lowestId(): number {
    return this.#sparseIndexes[0]?.firstId ?? 1;
  }
  get lowestLamport(): Lamport {
    return this.#sparseIndexes[0]?.firstLamport ?? 0;
  }
  get last(): Position {
    return this.#last;
  }
  get commit(): Index {
    return this.#commit;
  }

  /** Whether a batch may follow `previous`: it must be the end of the log, or the end of a batch at or above the commit index. */
  holds(previous: Position): boolean {
    return samePosition(previous, this.#last) || this.#recentPlace(previous) >= 0;
  }

  /** Records a durable batch at `place`, the current end of the files. It replaces everything after `previous`. */
  append(previous: Position, batch: Batch, place: Place): void {
    if (!samePosition(previous, this.#last)) this.#cut(previous, place);
    this.#recent.push({ previous, place });
    this.#last = batch.end;
    let sparseIndex = this.#sparseIndexes.at(-1);
    if (sparseIndex?.segment === place.segment && place.offset - sparseIndex.newestOffset < markEveryBytes) return;
    if (sparseIndex?.segment !== place.segment) {
      sparseIndex = new SparseIndex(place.segment, previous, batch.firstId, batch.baseLamport);
      this.#sparseIndexes.push(sparseIndex);
    }
    sparseIndex.add(previous.index, batch.firstId, place.offset);
  }

  /** Appends a whole segment that is committed up to `end`. `jumps` holds pairs of from and to offsets within the segment. */
  adopt(sparseIndex: SparseIndex, jumps: readonly number[], end: Position): void {
    const { segment } = sparseIndex;
    this.#sparseIndexes.push(sparseIndex);
    for (let i = 0; i < jumps.length; i += 2) {
      const [from, to] = jumps.slice(i, i + 2) as [number, number];
      this.#jumps.push({ from: { segment, offset: from }, to: { segment, offset: to } });
    }
    this.#last = end;
    this.commitTo(end.index);
  }

  /** Clears everything, because the batch that follows `previous` replaces the whole log (R34). */
  beginAnew(previous: Position): void {
    this.#sparseIndexes = [];
    this.#jumps = [];
    this.#recent.length = 0;
    this.#recentFrom = 0;
    this.#beginning = previous;
    this.#last = previous;
    this.#commit = previous.index;
  }

  /** Puts a compacted file in the place of a run, which no truncation may cross. It has no index if it has no batch. */
  replace(range: SegmentRange, sparseIndex: SparseIndex | undefined): void {
    const earlier = this.#sparseIndexes.filter(({ segment }) => segment < range.first);
    const later = this.#sparseIndexes.filter(({ segment }) => segment >= range.next);
    this.#sparseIndexes = earlier.concat(sparseIndex ?? [], later);
    this.#jumps = this.#jumps.filter(({ from }) => !isInRange(from.segment, range));
  }

  /** Undefined if the segment has no live batch. */
  sparseIndexOf(segment: number): SparseIndex | undefined {
    const sparseIndex = this.#sparseIndexFor((each) => each.segment <= segment);
    return sparseIndex?.segment === segment ? sparseIndex : undefined;
  }
  /** The last live entry in the files before this segment, or else the beginning. */
  positionBefore(segment: number): Position {
    return (
      this.#sparseIndexes[partitionPoint(this.#sparseIndexes, (each) => each.segment < segment)]?.before ?? this.#last
    );
  }

  /** The newest segment at which the log could start and still contain the entry `first`, or null if there is none. */
  beginningBefore(first: Index): SparseIndex | null {
    return this.#sparseIndexes.findLast((each) => each.before.index < first && !this.isCrossed(each.segment)) ?? null;
  }
  /** The newest segment, up to this one, at which the log could start. */
  beginningUpTo(segment: number): SparseIndex | null {
    return this.#sparseIndexes.findLast((each) => each.segment <= segment && !this.isCrossed(each.segment)) ?? null;
  }
  /** Whether a batch in or after this segment replaces batches in an earlier segment. */
  isCrossed(segment: number): boolean {
    const earlier = this.#jumps[this.#jumpsBefore({ segment, offset: 0 }) - 1];
    return earlier !== undefined && earlier.to.segment >= segment;
  }

  /** The first wanted segment, provided that it is full and fully committed, so that no truncation can ever reach it. */
  firstSettled(
    isWanted: (segment: number) => boolean,
  ): { readonly segment: number; readonly isCrossed: boolean } | null {
    const at = this.#sparseIndexes.findIndex(({ segment }) => isWanted(segment));
    const [own, next] = this.#sparseIndexes.slice(at, at + 2);
    if (at < 0 || !own || !next || next.before.index > this.#commit) return null;
    return { segment: own.segment, isCrossed: this.isCrossed(own.segment) || this.isCrossed(next.segment) };
  }
  /** The sparse index and the jumps of a log that consists of one segment, for that segment's summary. */
  get onlySparseIndex(): { readonly marks: Float64Array; readonly jumps: readonly number[] } | null {
    const [sparseIndex] = this.#sparseIndexes;
    const jumps = this.#jumps.flatMap(({ from, to }) => [from.offset, to.offset]);
    return sparseIndex ? { marks: sparseIndex.marks, jumps } : null;
  }
  /** The first entry of the newest segments that fit into `bytes`, at least one segment. Used for retention by size (R37). */
  firstWithin(bytes: number, bytesOf: (segment: number) => number): Index {
    let left = bytes;
    let first = this.#last.index + 1;
    for (const { segment, before } of this.#sparseIndexes.toReversed()) {
      left -= bytesOf(segment);
      if (left < 0 && first <= this.#last.index) break;
      first = before.index + 1;
    }
    return first;
  }
  /** The segments whose first entry lies in this range, and at which the log could start. */
  startsIn(after: Index, upTo: Index, bytesOf: (segment: number) => number): SegmentStart[] {
    const starts: SegmentStart[] = [];
    let freedBytes = 0;
    for (const each of this.#sparseIndexes) {
      const index = each.before.index + 1;
      if (index > upTo) break;
      if (index <= after) freedBytes = 0;
      else if (!this.isCrossed(each.segment))
        starts.push({ index, firstId: each.firstId, lamport: each.firstLamport, freedBytes });
      freedBytes += bytesOf(each.segment);
    }
    return starts;
  }
  /** Forgets the segments before this one. */
  beginWith({ segment, before }: SparseIndex): void {
    this.#sparseIndexes = this.#sparseIndexes.filter((each) => each.segment >= segment);
    this.#jumps = this.#jumps.filter(({ from }) => from.segment >= segment);
    this.#beginning = before;
  }

  commitTo(commit: Index): void {
    this.#commit = Math.max(this.#commit, Math.min(commit, this.#last.index));
    while (this.#recentFrom < this.#recent.length) {
      if ((this.#recent[this.#recentFrom] as Recent).previous.index >= this.#commit) break;
      this.#recentFrom++;
    }
    if (this.#recentFrom >= 1024 && this.#recentFrom * 2 > this.#recent.length) {
      this.#recent.splice(0, this.#recentFrom);
      this.#recentFrom = 0;
    }
  }

  /** Where to start reading to find the batch that holds `after + 1`: at that batch, or less than `markEveryBytes` before it. */
  placeFor(after: Index): Place | null {
    const sparseIndex = this.#sparseIndexFor((each) => each.before.index <= after);
    return sparseIndex && { segment: sparseIndex.segment, offset: sparseIndex.offsetFor(after) };
  }

  /** An index shortly before the batch that holds the message `messageId`. */
  indexFor(messageId: number): Index {
    return this.#sparseIndexFor((each) => each.firstId <= messageId)?.indexFor(messageId) ?? this.#beginning.index;
  }

  /** The first jump at or after `place`. */
  jumpFrom(place: Place): Jump | null {
    return this.#jumps[this.#jumpsBefore(place)] ?? null;
  }
  /** The number of jumps that start before `place`. Jumps never overlap. */
  #jumpsBefore(place: Place): number {
    return partitionPoint(this.#jumps, ({ from }) => isBefore(from, place));
  }

  #cut(previous: Position, to: Place): void {
    invariant(
      previous.index >= this.#commit,
      'R7',
      `cannot truncate after ${previous.index}: committed up to ${this.#commit}`,
    );
    const at = this.#recentPlace(previous);
    invariant(at >= 0, 'batch boundary', `no batch ends at ${previous.index} in epoch ${previous.epoch}`);
    const { place: from } = this.#recent[at] as Recent;
    this.#recent.length = at;
    while (this.#sparseIndexes.at(-1)?.cutFrom(previous.index)) this.#sparseIndexes.pop();
    for (let last = this.#jumps.at(-1); last && !isBefore(last.from, from); last = this.#jumps.at(-1))
      this.#jumps.pop();
    this.#jumps.push({ from, to });
  }

  /** The index in `#recent` of the batch that follows `previous`, or -1 if there is none. */
  #recentPlace(previous: Position): number {
    const at = partitionPoint(this.#recent, (recent) => recent.previous.index < previous.index, this.#recentFrom);
    const found = this.#recent[at];
    return found && samePosition(found.previous, previous) ? at : -1;
  }

  /** The last sparse index that satisfies `isEarly`. */
  #sparseIndexFor(isEarly: (sparseIndex: SparseIndex) => boolean): SparseIndex | null {
    return this.#sparseIndexes[partitionPoint(this.#sparseIndexes, isEarly) - 1] ?? null;
  }
}
