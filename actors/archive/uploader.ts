/**
 * Uploads the committed log while this node leads (R61 to R63).
 *
 *   check the last chunk --> probe the store --> gather batches --+--> delta --> gather ...
 *            ^                                                    `--> chunk --> gather ...
 *            `---------------------- the name is taken -----------------'
 *
 * - Nothing is overwritten, and one object is in flight at a time.
 * - After a chunk that someone else wrote, we continue from its end, not from ours. That is why leaders need no fencing.
 *
 * A leader writes a chunk when it takes office, when the chunk is full or has had many deltas, and when a trim or the horizon waits
 * for one. In between, it writes deltas at short intervals, and a last one when it stops. protocol/archive/sizes.ts has the figures.
 */

import {
  type Boundary,
  boundaryBefore,
  chunkAfter,
  joins,
  ObjectBuilder,
} from '../../database/reading/archiveObject.ts';
import { closingSeconds } from '../../database/schema/erasures.ts';
import { type ChunkName, nameOfChunk, nameOfDelta, probeOf } from '../../protocol/archive/names.ts';
import type { ArchiveSizes } from '../../protocol/archive/sizes.ts';
import { covers, type Timeline, type TrimTarget } from '../../protocol/archive/state.ts';
import type { Index } from '../../protocol/epoch.ts';
import { type Batch, compactedAfter } from '../../protocol/formats/batch.ts';
import type { ChunkPurpose } from '../runtime/archiveEvents.ts';
import type { Bucket } from './bucket.ts';
import type { Catalog } from './catalog.ts';
import type { LocalLog } from './localLog.ts';
import { ArchiveError, attempt, type Task } from './tasks.ts';

export interface ArchiveParts {
  readonly local: LocalLog;
  readonly bucket: Bucket;
  readonly catalog: Catalog;
  readonly sizes: ArchiveSizes;
  /** The timelines in which this process has probed the store. */
  readonly probed: Set<string>;
}

const firstRetryMs = 250;
const maxRetryMs = 30_000;
/** How often new batches are gathered. Most of them are then still in memory, and a full chunk never waits for long. */
export const pollMs = 100;
/** A busy leader accepts megabytes in one turn of its event loop. The uploader falls behind unless its steps are as large. */
const blocksPerRead = 8;

const conflict = (why: string): ArchiveError => new ArchiveError('conflict', why);

/** Each node compacts in its own way, so a compacted batch can be compared only by its position (R63). The two must overlap. */
function areAlike(a: Batch, b: Batch): boolean {
  if (!a.compacted && !b.compacted) return a.bytes.equals(b.bytes);
  const holdStreams = [a, b].every(({ type }) => type === 'streams' || type === 'compacted');
  const endAlike = a.endIndex !== b.endIndex || a.endLamport === b.endLamport;
  return holdStreams && endAlike && a.epoch === b.epoch && a.firstId === b.firstId;
}

/** The archive expires only whole chunks, so with age limits a quiet log must not gather one for long (R78). */
function isOld({ before, end: { configuration } }: ObjectBuilder): boolean {
  if (!configuration?.archive?.seconds || configuration.keep.seconds === 0 || configuration.tableFrom === 0)
    return false;
  return configuration.time - (before.configuration?.time ?? 0) >= closingSeconds(configuration.keep.seconds);
}

export class Uploader {
  protected readonly parts: ArchiveParts;
  readonly timeline: Timeline;
  /** The end of the last chunk, and of the last object of either kind. Both are null until the last chunk has been checked. */
  chunksEnd: Boundary | null = null;
  uploaded: Boundary | null = null;
  /** Everything that was committed before this time is in the bucket. */
  completeAt: number;
  error: ArchiveError | null = null;
  /** What is waiting for a chunk (R64, R142). */
  readonly wanted = new Map<ChunkPurpose, TrimTarget>();
  #retryMs = firstRetryMs;
  /** What was committed at which time, oldest first, as far as it is not uploaded yet. This tells the age of a backlog. */
  readonly #commits: { readonly commit: Index; readonly at: number }[] = [];

  constructor(parts: ArchiveParts, timeline: Timeline) {
    this.parts = parts;
    this.timeline = timeline;
    this.completeAt = parts.local.clock.now();
  }

  /** Never returns. After a conflict it only repeats the check. */
  *run(): Task {
    for (;;) {
      const error = yield* attempt(this.#upload());
      this.chunksEnd = null;
      this.uploaded = null;
      if (error instanceof ArchiveError) yield* this.#failed(error);
    }
  }

  *#upload(): Task {
    // Reading comes first, because some stores create a misspelled bucket at the first write.
    let end = yield* this.#findEnd();
    yield* this.probe();
    for (let isFirst = true; ; isFirst = false) {
      this.chunksEnd = end;
      this.uploaded = end;
      end = yield* this.#nextChunk(end, isFirst);
    }
  }

  /** Some stores ignore the condition on a write, and would let a deposed leader destroy a chunk (R62). */
  protected *probe(): Task {
    const { bucket, probed } = this.parts;
    const create = (): Task<boolean> => bucket.create(probeOf(this.timeline.name), [Buffer.from('probe\n')]);
    if (!probed.has(this.timeline.name) && (yield* create()) && (yield* create()))
      throw new ArchiveError(
        'unavailable',
        'the store overwrote an object although it was told not to: use one that supports conditional writes',
      );
    probed.add(this.timeline.name);
  }

  *#findEnd(): Task<Boundary> {
    const { catalog, local } = this.parts;
    const { name, start } = this.timeline;
    const last = (yield* catalog.refresh(name)).at(-1);
    const end = last && (yield* attempt(this.adopt(last)));
    if (end instanceof ArchiveError) {
      if (end.kind === 'missing') catalog.forget(name);
      throw end;
    }
    if (end) return end;
    const { configuration, epochBeforeStart } = yield* local.facts();
    if (configuration.start.index > start.index)
      throw conflict(`the chunks of the timeline ${name} are missing, and this log has been trimmed since`);
    const [first] = yield* this.#read(start.index - 1, 1);
    return boundaryBefore(first as Batch, epochBeforeStart, start.lamport);
  }

  /** Checks a chunk that may not be ours against the log, and returns its end (R63). */
  protected *adopt(chunk: ChunkName, before?: Boundary): Task<Boundary> {
    const { bucket, local } = this.parts;
    const name = nameOfChunk(chunk);
    const head = yield* bucket.headOfChunk(chunk);
    yield* local.confirm();
    const { commit, configuration } = yield* local.facts();
    const { start } = configuration;
    const foreign = conflict(`the chunk ${name} is not part of this log: another cluster writes to the same timeline`);
    if (head.end.index > commit || (before && !joins(before, head.before))) throw foreign;
    if (head.end.index + 1 < start.index) throw conflict(`the chunks after ${name} are missing`);
    for (const at of head.blocks.keys()) {
      const theirs = (yield* bucket.block(name, head, at)).filter(({ endIndex }) => endIndex >= start.index);
      if (!(yield* this.#hasSame(theirs, start.index))) throw foreign;
    }
    return head.end;
  }

  /** Whether the log has the entries of these consecutive batches, from the index `from` on. */
  *#hasSame(batches: readonly Batch[], from: Index): Task<boolean> {
    let ours: readonly Batch[] = [];
    let at = 0;
    for (const theirs of batches) {
      for (let index = Math.max(from, theirs.baseIndex); index <= theirs.endIndex;) {
        if (at === ours.length) [ours, at] = [yield* this.#readWhole(index - 1), 0];
        const own = ours[at] as Batch;
        if (!areAlike(own, theirs)) return false;
        if (own.endIndex <= theirs.endIndex) at++;
        index = own.endIndex + 1;
      }
    }
    return true;
  }

  /** Writes deltas until a chunk is due, and then the chunk. Returns the end of the chunks. */
  *#nextChunk(before: Boundary, isFirst: boolean): Task<Boundary> {
    const { local, sizes } = this.parts;
    const chunk = new ObjectBuilder('chunk', before, sizes.blockBytes);
    let delta = new ObjectBuilder('delta', before, sizes.blockBytes);
    for (let deltas = 0; ;) {
      const isFull = yield* this.#gather(chunk, delta);
      const isWanted = [...this.wanted.values()].some((target) => !covers(before, target));
      // Deltas join by checksums, which differ between leaders wherever the log may have been compacted.
      const mayDiffer = before.index + 1 < (yield* local.facts()).configuration.horizon;
      const isDue = isFull || isFirst || isWanted || mayDiffer || isOld(chunk) || deltas >= sizes.deltasPerChunk;
      if (chunk.bytes > 0 && isDue) {
        const end = yield* this.writeChunk(chunk);
        this.#reached(end.index);
        return end;
      }
      if (local.clock.now() + pollMs > this.completeAt + sizes.deltaEveryMs) {
        if (delta.bytes > 0) {
          yield* this.#retrying(() => this.#writeDelta(delta));
          delta = new ObjectBuilder('delta', chunk.end, sizes.blockBytes);
          deltas++;
        }
        this.#reached(chunk.end.index);
        this.#succeeded();
      }
      yield* local.sleep(Math.min(pollMs, sizes.deltaEveryMs));
    }
  }

  #reached(index: Index): void {
    const count = this.#commits.findLastIndex(({ commit }) => commit <= index) + 1;
    this.completeAt = this.#commits.splice(0, count).at(-1)?.at ?? this.completeAt;
  }

  /** Adds what is committed now to the first object, and to the second if there is one. Returns whether the first is full. */
  *#gather(first: ObjectBuilder, second?: ObjectBuilder): Task<boolean> {
    const { local, sizes } = this.parts;
    const at = local.clock.now();
    const { commit } = yield* local.facts();
    this.#commits.push({ commit, at });
    while (first.end.index < commit && first.bytes < sizes.chunkBytes) {
      for (const batch of yield* this.#read(
        first.end.index,
        Math.min(blocksPerRead * sizes.blockBytes, sizes.chunkBytes - first.bytes),
      )) {
        first.add(batch);
        second?.add(batch, first.end);
      }
      yield* local.sleep(0);
    }
    return first.bytes >= sizes.chunkBytes;
  }

  /** Returns at least the committed batch that begins after this index. */
  *#read(after: Index, maxBytes: number): Task<readonly Batch[]> {
    const [first, ...others] = yield* this.#readWhole(after, maxBytes);
    return [compactedAfter(first as Batch, after), ...others];
  }
  /** The same, except that a compacted batch may begin earlier (R136). */
  *#readWhole(after: Index, maxBytes = this.parts.sizes.blockBytes): Task<readonly Batch[]> {
    const batches = yield* this.parts.local.batchesAfter(after, maxBytes);
    if (batches[0]?.compacted ? batches[0].baseIndex <= after + 1 : batches[0]?.baseIndex === after + 1) return batches;
    throw new ArchiveError('unavailable', `this node cannot read its log after entry ${after}`);
  }

  protected *writeChunk(chunk: ObjectBuilder): Task<Boundary> {
    const { bucket, local } = this.parts;
    const name = chunkAfter(this.timeline.name, chunk.before);
    const parts = chunk.finish();
    if (!(yield* this.#retrying(() => bucket.create(nameOfChunk(name), parts))))
      return yield* this.adopt(name, chunk.before);
    // The name may have been free only because a later leader has expired its own chunk (R68). Then our end joins nothing.
    yield* local.confirm();
    return chunk.end;
  }

  /** If the name is taken, that delta holds the same batches. */
  *#writeDelta(delta: ObjectBuilder): Task {
    const { before, end } = delta;
    const name = nameOfDelta({ timeline: this.timeline.name, firstIndex: before.index + 1, lastIndex: end.index });
    yield* this.parts.bucket.create(name, delta.finish());
    this.uploaded = end;
  }

  /** Makes one attempt to upload the rest, for a node that is stopping. `run` must have been abandoned. */
  *finish(): Task {
    if (!this.uploaded) return;
    const delta = new ObjectBuilder('delta', this.uploaded, this.parts.sizes.blockBytes);
    yield* this.#gather(delta);
    if (delta.bytes > 0) yield* this.#writeDelta(delta);
  }

  *#retrying<T>(call: () => Task<T>): Task<T> {
    for (;;) {
      const outcome = yield* attempt(call());
      if (!(outcome instanceof ArchiveError)) {
        this.#succeeded();
        return outcome;
      }
      yield* this.#failed(outcome);
    }
  }
  *#failed(error: ArchiveError): Task {
    const { local } = this.parts;
    if (error.message !== this.error?.message) {
      const event = error.kind === 'conflict' ? 'archive_conflict' : 'archive_failed';
      local.log.write('error', event, `the log is not being archived: ${error.message}`);
    }
    this.error = error;
    yield* local.sleep(this.#retryMs);
    this.#retryMs = Math.min(2 * this.#retryMs, maxRetryMs);
  }
  #succeeded(): void {
    if (this.error) this.parts.local.log.write('info', 'archive_resumed', 'the log is being archived again');
    this.error = null;
    this.#retryMs = firstRetryMs;
  }
}
