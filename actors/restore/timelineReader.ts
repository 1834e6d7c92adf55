/**
 * Reads a timeline as it was at one moment, from the archive's start to the end of its deltas.
 *
 * Damage is reported only when a reader gets to it, so whatever does not depend on a bad object stays readable.
 */

import {
  type Block,
  type Boundary,
  boundaryAfter,
  decodeBlock,
  type Head,
  joins,
} from '../../database/reading/archiveObject.ts';
import { type ChunkName, nameOfChunk } from '../../protocol/archive/names.ts';
import { type Index, type Position, samePosition } from '../../protocol/epoch.ts';
import { type Batch, compactedAfter } from '../../protocol/formats/batch.ts';
import { corrupt } from '../archive/bucket.ts';
import { lastWhere } from '../archive/catalog.ts';
import { ArchiveError, attempt, type Task } from '../archive/tasks.ts';
import { missingBefore, noTail, type Tail, tailAfter } from './tail.ts';
import { orDamage, type Source } from './timelines.ts';

/** A request downloads neighbouring blocks up to this size. This many requests run ahead of the reader. */
const rangeBytes = 8 * 1024 * 1024;
const rangesAhead = 4;
/** How often the objects are listed again because a running cluster has replaced deltas with a chunk. */
const maxListings = 20;

export interface Visitor {
  /** Gets consecutive batches, never none, and the position before them. Returns true to end the walk. */
  batches(batches: readonly Batch[], previous: Position): Task<boolean>;
  /** Runs beside the downloads of each chunk's blocks. */
  chunk?(name: string, head: Head): Task;
}

export interface Found {
  /** The last boundary for which the condition does not hold, or the timeline's oldest. */
  readonly last: Boundary;
  /** The boundary after it. Null at the end of the timeline, and if `fault` is in the way. */
  readonly next: Boundary | null;
  readonly fault: ArchiveError | null;
}

/** The head of the chunk at `at` or, if that is damaged, of the nearest one before it. */
function* readableHead({ bucket }: Source, chunks: readonly ChunkName[], at: number): Task<Head | ArchiveError> {
  for (let i = at; ; i--) {
    const head = yield* orDamage(bucket.headOfChunk(chunks[i] as ChunkName));
    if (i === 0 || !(head instanceof ArchiveError)) return head;
  }
}

/** Groups the blocks from `first` on into ranges, and returns their positions. */
function rangesOf({ blocks }: Head, first: number): number[][] {
  const ranges: number[][] = [];
  for (let [at, bytes] = [first, rangeBytes]; at < blocks.length; at++) {
    if (bytes >= rangeBytes) [ranges[ranges.length], bytes] = [[], 0];
    ranges.at(-1)?.push(at);
    bytes += (blocks[at] as Block).bytes;
  }
  return ranges;
}

export class TimelineReader {
  readonly #source: Source;
  /** Never empty. Chunks that lie wholly before the archive's start are left out: they are being deleted, and need not join. */
  readonly chunks: readonly ChunkName[];
  readonly tail: Tail;
  /** Where the newest readable chunk ends, and the tail after it. */
  readonly #chunksEnd: Boundary;
  readonly end: Boundary;
  /** The bases lack what was deleted up to this index, so no earlier point can be restored (R152). */
  readonly basesAsOf: Index;

  constructor(source: Source, chunks: readonly ChunkName[], chunksEnd: Boundary, tail: Tail) {
    this.#source = source;
    this.#chunksEnd = chunksEnd;
    this.tail = tail;
    this.end = tail.batches.reduce(boundaryAfter, chunksEnd);
    const start = this.end.configuration?.archive?.start.index ?? 0;
    this.chunks = chunks.slice(
      Math.max(
        lastWhere(chunks, ({ firstIndex }) => firstIndex <= start),
        0,
      ),
    );
    this.basesAsOf = this.chunks.reduce((highest, { base }) => Math.max(highest, base?.asOf ?? 0), 0);
  }

  static *open(source: Source, timeline: string): Task<TimelineReader> {
    for (let listings = 1; ; listings++) {
      // A delta is deleted only once a chunk holds it (R65), so in this order nothing falls between the two listings.
      const deltas = yield* source.bucket.deltas(timeline);
      const chunks = yield* source.bucket.chunks(timeline);
      const last = chunks.at(-1);
      if (!last) throw new ArchiveError('missing', `the timeline ${timeline} has no chunks`);
      const head = yield* readableHead(source, chunks, chunks.length - 1);
      if (head instanceof ArchiveError) throw head;
      const tail = head.before.index + 1 === last.firstIndex ? yield* tailAfter(source, head.end, deltas) : noTail;
      const hasVanished = tail.damage.some(({ kind }) => kind === 'missing');
      if (!hasVanished) return new TimelineReader(source, chunks, head.end, tail);
      if (listings === maxListings)
        throw new ArchiveError('unavailable', 'deltas keep vanishing while they are read: stop the cluster first');
    }
  }

  get oldest(): ChunkName {
    return this.chunks[0] as ChunkName;
  }

  /** Visits the batches after this index in order. It throws when it gets to damage, even if that is at the very end. */
  *walk(after: Index, visitor: Visitor): Task {
    const { bucket, tasks } = this.#source;
    const { chunks, tail } = this;
    const fetchHead = (at: number): (() => Task<Head>) => tasks.fork(bucket.headOfChunk(chunks[at] as ChunkName));
    let previous: Position = this.#chunksEnd;
    function* visit(batches: readonly Batch[]): Task<boolean> {
      const wanted = batches.filter(({ endIndex }) => endIndex > after);
      let before = batches[batches.length - wanted.length - 1]?.end ?? previous;
      // The log's start may lie inside a compacted batch (R136).
      if (wanted[0]?.compacted && before.index < after) {
        before = { epoch: wanted[0].epoch, index: after };
        wanted[0] = compactedAfter(wanted[0], after);
      }
      previous = batches.at(-1)?.end ?? previous;
      return wanted.length > 0 && (yield* visitor.batches(wanted, { epoch: before.epoch, index: before.index }));
    }
    /** Starts a download, and returns the step that visits its blocks. */
    function fetchRange(name: string, head: Head, range: readonly number[]): () => Task<boolean> {
      const blocks = range.map((at) => head.blocks[at] as Block);
      const from = (blocks[0] as Block).offset;
      const download = tasks.fork(
        bucket.range(
          name,
          from,
          blocks.reduce((sum, { bytes }) => sum + bytes, 0),
        ),
      );
      return function* () {
        const all = yield* download();
        for (const at of range) {
          const { offset, bytes } = head.blocks[at] as Block;
          const batches = decodeBlock(head, at, all.subarray(offset - from, offset - from + bytes));
          if (batches === 'malformed') throw corrupt(name, `the block at byte ${offset}`);
          if (at === 0) previous = head.before;
          if (yield* visit(batches)) return true;
        }
        return false;
      };
    }
    const steps: (() => Task<boolean>)[] = [];
    function* catchUp(ahead: number): Task<boolean> {
      while (steps.length > ahead) if (yield* (steps.shift() as () => Task<boolean>)()) return true;
      return false;
    }

    const first = Math.max(
      lastWhere(chunks, ({ firstIndex }) => firstIndex <= after + 1),
      0,
    );
    let nextHead = fetchHead(first);
    let end: Boundary | null = null;
    for (let at = first; at < chunks.length; at++) {
      const name = nameOfChunk(chunks[at] as ChunkName);
      const touchesBase = chunks[at]?.base !== chunks[at - 1]?.base;
      const head: Head | ArchiveError = yield* attempt(joined(name, end, touchesBase, nextHead()));
      if (head instanceof ArchiveError) {
        if (yield* catchUp(0)) return;
        throw head;
      }
      end = head.end;
      if (at + 1 < chunks.length) nextHead = fetchHead(at + 1);
      if (end.index <= after) continue;
      // Begin with the block that holds entry `after`, because the visitor needs its epoch.
      for (const range of rangesOf(
        head,
        Math.max(
          lastWhere(head.blocks, ({ firstIndex }) => firstIndex <= after),
          0,
        ),
      )) {
        steps.push(fetchRange(name, head, range));
        if (yield* catchUp(rangesAhead)) return;
      }
      const checked = visitor.chunk && tasks.fork(visitor.chunk(name, head));
      if (checked)
        steps.push(function* () {
          yield* checked();
          return false;
        });
    }
    if ((yield* catchUp(0)) || (yield* visit(tail.batches))) return;
    if (tail.fault) throw tail.fault;
  }

  /** Finds the batch with which a condition begins to hold. Once it holds, it must hold for all later boundaries. */
  *seek(holds: (boundary: Boundary) => boolean): Task<Found> {
    const { chunks } = this;
    let from = yield* orDamage(this.#source.bucket.headOfChunk(this.oldest));
    for (let [low, high] = [1, chunks.length]; low < high;) {
      const middle = (low + high) >>> 1;
      const head = yield* readableHead(this.#source, chunks, middle);
      if (!(head instanceof ArchiveError) && holds(head.before)) high = middle;
      else [low, from] = [middle + 1, head];
    }
    if (from instanceof ArchiveError) throw from;
    let last = holds(from.end) ? from.before : from.end;
    let next: Boundary | null = null;
    // biome-ignore lint/correctness/useYield: a visitor may wait, but this one need not.
    function* batches(all: readonly Batch[]): Task<boolean> {
      for (const batch of all) {
        const boundary = boundaryAfter(last, batch);
        if (holds(boundary)) {
          next = boundary;
          return true;
        }
        last = boundary;
      }
      return false;
    }
    const fault = yield* orDamage(this.walk(last.index, { batches }));
    return { last, next, fault: fault ?? null };
  }
}

/** Compaction changes checksums, so a base joins its neighbours only by position. */
function* joined(name: string, end: Boundary | null, touchesBase: boolean, download: Task<Head>): Task<Head> {
  const head = yield* download;
  if (!end || (touchesBase ? samePosition(end, head.before) : joins(end, head.before))) return head;
  if (end.index < head.before.index) throw missingBefore(name);
  throw new ArchiveError('corrupt', `the object ${name} does not continue the chunk before it`);
}
