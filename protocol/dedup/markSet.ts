/**
 * A bounded set of key digests, called marks. They are grouped into generations, called volumes. When there are too many volumes,
 * the floor rises past the oldest, and its marks are forgotten all at once.
 */
import type { Index } from '../epoch.ts';
import { KeyDigests } from './keyDigests.ts';
import type { KeysMemory, LogPlace } from './keyedWrites.ts';
import { later } from './keyPolicy.ts';
import type { Span } from './keys.ts';
import { wordsOfMark } from './packedMarks.ts';

export interface MarkSetSize {
  /** The number of volumes. The marks of the oldest volume are evicted all at once. */
  readonly volumes: number;
  /** The number of marks per volume. A volume may hold slightly more, because a batch is not split. */
  readonly marks: number;
}

interface Volume {
  count: number;
  /** The last entry of its newest batch. */
  end: LogPlace;
}
const parts = 1024;

export class MarkSet {
  readonly #size: MarkSetSize;
  readonly #expectedInPart: number;
  readonly #parts: (KeyDigests | undefined)[] = Array(parts);
  #volumes: Volume[] = [];
  #floor: LogPlace;
  /** The floor before any `raiseFloor`, or since the last eviction of a volume. */
  #evictedTo: Index;
  /** `raiseFloor` hides the marks of later batches from `find`, but they stay in memory for `findDropped`. */
  keptAfter: Index = Number.POSITIVE_INFINITY;

  /** `expected` is the number of marks to reserve capacity for. */
  constructor(size: MarkSetSize, floor: LogPlace, expected = 0) {
    this.#size = size;
    this.#floor = floor;
    this.#evictedTo = floor.index;
    this.#expectedInPart = Math.min(expected, size.volumes * size.marks) / parts;
  }

  get floor(): LogPlace {
    return this.#floor;
  }
  get volumes(): KeysMemory['volumes'] {
    return this.#volumes.map((volume) => ({ ...volume }));
  }
  /** The number of marks in the volumes. The floor may have passed some of those in the oldest. */
  get count(): number {
    return this.#volumes.reduce((sum, { count }) => sum + count, 0);
  }
  /** The memory that the marks take. */
  get bytes(): number {
    return this.#parts.reduce((sum, part) => sum + (part?.bytes ?? 0), 0);
  }

  /** The base index of the newest batch above the floor that has a key of the span, or 0. `digest` is that of its stem. */
  find(digest: Uint32Array, span: Span): Index {
    const batch = this.#findKept(digest, span);
    return batch > this.#floor.index ? batch : 0;
  }
  /** Like `find`, for a span of which that knows no key. It looks among the marks that are kept below the floor. */
  findDropped(digest: Uint32Array, span: Span): Index {
    return this.#freedTo < this.#floor.index ? this.#findKept(digest, span) : 0;
  }
  #findKept(digest: Uint32Array, { from, to }: Span): Index {
    const part = this.#parts[(digest[2] as number) % parts];
    return part?.find(digest[0] as number, digest[1] as number, from, to, this.#freedTo) ?? 0;
  }
  /** The memory of the marks up to this index may be used again. */
  get #freedTo(): Index {
    return Math.max(this.#evictedTo, Math.min(this.#floor.index, this.keptAfter));
  }

  /** Adds the marks of the next batch, unless the floor has passed it. They are the words from `from` to `to`. */
  add(baseIndex: Index, end: LogPlace, words: Uint32Array, from = 0, to = words.length): void {
    if (from === to || end.index <= this.#floor.index) return;
    const volume = this.#volume();
    volume.count += (to - from) / wordsOfMark;
    volume.end = end;
    this.put(baseIndex, words, from, to);
  }

  /** Adds marks without counting them. */
  put(baseIndex: Index, words: Uint32Array, from = 0, to = words.length): void {
    for (let at = from; at < to; at += wordsOfMark) {
      const part = (words[at + 2] as number) % parts;
      let marks = this.#parts[part];
      if (!marks) {
        marks = new KeyDigests(this.#expectedInPart);
        this.#parts[part] = marks;
      }
      marks.add(words[at] as number, words[at + 1] as number, words[at + 3] as number, baseIndex, this.#freedTo);
    }
  }

  /** Forgets the marks up to `floor`. A key checkpoint also supplies the volumes. */
  raiseFloor(floor: LogPlace, volumes: KeysMemory['volumes'] = this.#volumes): void {
    this.#floor = later(this.#floor, floor);
    this.#volumes = volumes.filter(({ end }) => end.index > this.#floor.index).map((volume) => ({ ...volume }));
  }

  /** The volume that is being filled. Opening a new one may evict the oldest. */
  #volume(): Volume {
    const newest = this.#volumes.at(-1);
    if (newest && newest.count < this.#size.marks) return newest;
    const next = { count: 0, end: this.#floor };
    this.#volumes.push(next);
    if (this.#volumes.length > this.#size.volumes) {
      this.#floor = (this.#volumes.shift() as Volume).end;
      this.#evictedTo = this.#floor.index;
    }
    return next;
  }
}
