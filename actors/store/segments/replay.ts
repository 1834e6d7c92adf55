/**
 * Replays frames in file order to rebuild the logical log.
 *
 * - The tail holds every uncommitted batch, and older ones as `tailBytesMax` allows.
 * - The commit index is the highest one recorded in any frame, and is the end of a batch. No committed entry is replaced (R7).
 * - Everything before the start of the log was committed.
 */

import type { LogPlace } from '../../../protocol/dedup/keyedWrites.ts';
import type { Index, Lamport, Position } from '../../../protocol/epoch.ts';
import { type Batch, expectedFirstId } from '../../../protocol/formats/batch.ts';
import type { Place } from '../../../protocol/formats/record.ts';
import {
  type EpochRun,
  type LogBoundary,
  logStart,
  markAfter,
  markBefore,
  type RecoveredLog,
  runsFrom,
} from '../../../protocol/logicalLog.ts';
import { StreamIndex } from '../streams/streamIndex.ts';
import { Locations } from './locations.ts';
import { SparseIndex } from './sparseIndex.ts';
import type { Summary } from './summary.ts';

/** Callbacks that observe the log during recovery. They are called in file order. */
export interface RecoveryReader {
  /**
   * Reports a batch that is now the end of the log. `previousLamport` is the Lamport time of the entry before it. The batch is a
   * view of a large block, so copy any bytes that you keep.
   */
  onBatch?(batch: Batch, previousLamport: Lamport): void;
  /** Everything reported after index `after` was replaced. The replacement is reported next. */
  onReplaced?(after: Index): void;
  /** Nothing up to this index will be replaced. Some of the batches up to it may not have been reported yet. */
  onCommit?(commit: Index): void;
  /** Replaces the `onBatch` calls for a segment that is taken from its summary. Pass the key digests to `addPacked`. */
  onKeys?(packed: Uint32Array): void;
  /** This segment is about to be read batch by batch. `last` is the newest existing segment. */
  onSegment?(segment: number, last: number): void;
  /** Called first. Keys up to `floor` have been evicted, and `onKeys` will deliver `marks` key digests. */
  onFloor?(floor: LogPlace, marks: number): void;
  /** Called before anything else, with the names of all files. Recovery waits until `goOn` is called. */
  onFiles?(names: readonly string[], goOn: () => void): void;
  /**
   * Called first, with the start of the newest known checkpoint, or 0 (R49). Returns the index from which every `streams` batch must
   * be reported.
   */
  onTable?(checkpoint: Index): Index;
  /** Called last, while no file has been changed yet. If it returns false, all is discarded and the log is read again. */
  confirm?(commit: Index, isDamaged: boolean): boolean;
  /** The log has nothing before this entry. */
  onStart?(first: Index): void;
  /** The whole log was replaced (R34). Discard everything reported so far, except by `onFloor` and `onTable`. */
  onBeginning?(): void;
}

export class Replay {
  readonly locations = new Locations();
  readonly streams = new StreamIndex();
  readonly reader: RecoveryReader;
  readonly #tailBytesMax: number;
  readonly #indexesStreams: boolean;
  #runs: EpochRun[] = [];
  #lowestId = 1;
  #lowestLamport: Lamport = 1;
  #hasStreams = false;
  /** A compacted batch holds committed entries, so no truncation lowers this. */
  #asOf: Index = 0;
  #tail: Batch[] = [];
  #tailFrom = 0;
  #tailBytes = 0;
  #floor: LogBoundary = logStart;
  /** The Lamport time of the newest message before the tail. */
  #messageLamport: Lamport = 0;
  #end: LogBoundary = logStart;
  #configurations: Batch[] = [];

  /** Without `indexesStreams`, `streams` stays empty, and no stream write is decoded for it. */
  constructor(reader: RecoveryReader, tailBytesMax: number, indexesStreams = true) {
    this.#indexesStreams = indexesStreams;
    this.reader = reader;
    this.#tailBytesMax = tailBytesMax;
  }

  get end(): LogBoundary {
    return this.#end;
  }

  /** Resets the replay to a log that starts after `mark`. */
  beginWith(mark: LogBoundary): void {
    this.reader.onStart?.(mark.position.index + 1);
    this.#lowestId = mark.nextId;
    this.#lowestLamport = mark.lamport + 1;
    this.#hasStreams = false;
    this.#asOf = 0;
    this.locations.beginAnew(mark.position);
    this.streams.clear();
    this.#runs = runsFrom(mark.position);
    this.#configurations = [];
    this.#tail = [];
    this.#tailFrom = 0;
    this.#tailBytes = 0;
    this.#floor = mark;
    this.#end = mark;
    this.#messageLamport = 0;
  }

  /** Discards everything read so far, because the beginning of the log may have been lost. */
  forget(): void {
    this.reader.onBeginning?.();
    this.reader.onTable?.(0);
    this.reader.onFloor?.({ index: 0, lamport: 0 }, 0);
    this.beginWith(logStart);
  }

  /** Applies a batch that replaces the whole log (R34). Returns null, or the reason why it cannot. */
  beginAnew(previous: Position, batch: Batch, place: Place): string | null {
    const { commit } = this.locations;
    if (previous.index <= commit)
      return `restarts the log after ${previous.index}, but it is committed up to ${commit}`;
    return this.restart(previous, batch, place);
  }
  /** Discards everything read so far, and starts with this batch. */
  restart(previous: Position, batch: Batch, place: Place): string | null {
    this.reader.onBeginning?.();
    this.beginWith(markBefore(batch, previous));
    return this.add(previous, batch, place);
  }

  /** Applies the summary of a fully committed segment that ends at `end`. */
  adopt(segment: number, summary: Summary, end: LogBoundary, keys: Uint32Array | null): void {
    const { position, nextId, lamport } = this.#end;
    const sparseIndex = new SparseIndex(segment, position, nextId, lamport + 1, summary.marks);
    this.locations.adopt(sparseIndex, summary.jumps, end.position);
    this.streams.commitTo(position.index);
    if (summary.streamsFrom > 0) this.streams.adopt(segment, summary.streamsFrom, summary.bounds);
    this.#hasStreams ||= summary.streamsFrom > 0;
    this.#asOf = Math.max(this.#asOf, summary.asOf);
    this.#runs.push(...summary.runs);
    this.#configurations.push(...summary.configurations);
    this.#messageLamport = summary.messageLamport || this.#newestMessage();
    this.#tail = [];
    this.#tailFrom = 0;
    this.#tailBytes = 0;
    this.#floor = end;
    this.reader.onCommit?.(this.#end.position.index);
    if (keys) this.reader.onKeys?.(keys);
    this.#end = end;
  }
  #newestMessage(): Lamport {
    const newest = this.#tail.findLast(({ type }, i) => i >= this.#tailFrom && type === 'data');
    return newest?.endLamport ?? this.#messageLamport;
  }

  /** Applies a frame's batch. Returns null, or the reason why it cannot follow `previous`. */
  add(previous: Position, batch: Batch, place: Place): string | null {
    const { locations } = this;
    if (previous.index < locations.commit)
      return `replaces entries after ${previous.index}, but the log is committed up to ${locations.commit}`;
    if (!locations.holds(previous))
      return `follows entry ${previous.index} of epoch ${previous.epoch}, which is not in the log`;
    if (batch.baseIndex !== previous.index + 1) return `begins at ${batch.baseIndex}, after ${previous.index}`;
    if (batch.epoch < previous.epoch) return `epoch ${batch.epoch} follows epoch ${previous.epoch}`;
    if (previous.index < this.#end.position.index) this.#cut(previous.index);
    const firstId = expectedFirstId(this.#end.nextId, batch);
    if (batch.firstId !== firstId) return `first id ${batch.firstId}, expected ${firstId}`;
    locations.append(previous, batch, place);
    if (this.#indexesStreams) this.streams.append(batch, place);
    this.#hasStreams ||= batch.type === 'streams' || batch.type === 'compacted';
    this.#asOf = Math.max(this.#asOf, batch.asOf);
    this.reader.onBatch?.(batch, this.#end.lamport);
    if (batch.epoch !== previous.epoch) this.#runs.push({ epoch: batch.epoch, firstIndex: batch.baseIndex });
    if (batch.type === 'config') this.#configurations.push(batch.copy());
    this.#tail.push(batch);
    this.#tailBytes += batch.bytes.length;
    this.#end = markAfter(batch);
    return null;
  }

  commitTo(commit: Index): void {
    this.locations.commitTo(commit);
    // The table comes first, so that the index finds the writes decoded.
    this.reader.onCommit?.(this.locations.commit);
    this.streams.commitTo(this.locations.commit);
    while (this.#tailBytes > this.#tailBytesMax && this.#tailFrom < this.#tail.length) {
      const oldest = this.#tail[this.#tailFrom] as Batch;
      if (oldest.endIndex > this.locations.commit) break;
      this.#tailBytes -= oldest.bytes.length;
      this.#floor = markAfter(oldest);
      if (oldest.type === 'data') this.#messageLamport = oldest.endLamport;
      this.#tailFrom++;
    }
    if (this.#tailFrom >= 64 && this.#tailFrom * 2 > this.#tail.length) {
      this.#tail = this.#tail.slice(this.#tailFrom);
      this.#tailFrom = 0;
    }
  }

  finish(): RecoveredLog {
    const tail = this.#tail.slice(this.#tailFrom);
    let commit = this.#floor.position.index;
    for (const { endIndex } of tail) if (endIndex <= this.locations.commit) commit = endIndex;
    return {
      beginning: this.locations.beginning,
      lowestId: this.#lowestId,
      lowestLamport: this.#lowestLamport,
      hasStreams: this.#hasStreams,
      asOf: this.#asOf,
      runs: this.#runs,
      floor: this.#floor,
      messageLamport: this.#messageLamport,
      tail,
      commit,
      configurations: this.#configurations,
    };
  }

  #cut(after: Index): void {
    this.reader.onReplaced?.(after);
    while (this.#tail.length > this.#tailFrom) {
      const newest = this.#tail.at(-1) as Batch;
      if (newest.endIndex <= after) break;
      this.#tail.pop();
      this.#tailBytes -= newest.bytes.length;
    }
    this.#end = this.#tail.length > this.#tailFrom ? markAfter(this.#tail.at(-1) as Batch) : this.#floor;
    while (this.#runs.length > 0 && (this.#runs.at(-1) as EpochRun).firstIndex > after) this.#runs.pop();
    while ((this.#configurations.at(-1)?.endIndex ?? 0) > after) this.#configurations.pop();
  }
}
