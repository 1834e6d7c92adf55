/**
 * The log as the protocol sees it: the epoch of each entry, the end, the commit index, and the newest batches (the tail), which
 * are kept in memory. Only the writer knows where the bytes are on disk.
 *
 * - The tail holds every uncommitted batch, so truncation always stays within it. It holds older batches as its budget allows.
 * - A committed entry is never replaced (R7); `cutAfter` throws instead.
 * - Indexes are contiguous. So are ids, except where a configuration declares a gap (R42).
 * - The log may start at any index (R34, R35). Everything before its start was committed, so every leader agrees on it.
 * - Where one log has a compacted batch, another may have several batches, or a part of a larger one (R136). All of those are
 *   committed somewhere, so no leader replaces them.
 */

import { type Epoch, type Index, type Lamport, type Position, samePosition, start } from './epoch.ts';
import { type Batch, compactedAfter, expectedFirstId } from './formats/batch.ts';
import type { Roster } from './membership/configuration.ts';
import { Configurations, type Ids } from './membership/configurations.ts';
import { partitionPoint } from './search.ts';

/** The entries from `firstIndex` up to the next run were created in `epoch`. */
export interface EpochRun {
  readonly epoch: Epoch;
  readonly firstIndex: Index;
}

/** The state of the log at a boundary between two batches. */
export interface LogBoundary {
  readonly position: Position;
  readonly lamport: Lamport;
  /** The id that the next message gets. */
  readonly nextId: number;
}
export const logStart: LogBoundary = { position: start, lamport: 0, nextId: 1 };

/** The mark between `previous` and `batch`. Everything but the position can be derived from the batch header. */
export const markBefore = (batch: Batch, previous: Position): LogBoundary => ({
  position: previous,
  lamport: batch.baseLamport - 1,
  nextId: batch.firstId,
});
/** The initial epoch runs of a log that starts after this position. */
export const runsFrom = ({ epoch, index }: Position): EpochRun[] => (index > 0 ? [{ epoch, firstIndex: index }] : []);

/** The result of recovery. */
export interface RecoveredLog {
  /** The entry just before the first stored one. Absent if the log was never trimmed. */
  readonly beginning?: Position;
  /** The lowest id that a stored message can have. */
  readonly lowestId?: number;
  /** The lowest Lamport time that a stored entry can have, and whether any of them holds named streams. */
  readonly lowestLamport?: Lamport;
  readonly hasStreams?: boolean;
  /** The highest `asOf` of its compacted batches, or 0 if it has none (R135). */
  readonly asOf?: Index;
  readonly runs: readonly EpochRun[];
  /** Where the tail begins. */
  readonly floor: LogBoundary;
  /** The Lamport time of the newest message before the tail, or 0 if there is none. */
  readonly messageLamport: Lamport;
  readonly tail: readonly Batch[];
  readonly commit: Index;
  /** All `config` entries in the log, including those before the tail. */
  readonly configurations: readonly Batch[];
}

export class InvariantViolation extends Error {
  override readonly name = 'InvariantViolation';
}

export function invariant(holds: boolean, rule: string, detail: string): asserts holds {
  if (!holds) throw new InvariantViolation(`${rule}: ${detail}`);
}

export const markAfter = (batch: Batch): LogBoundary => ({
  position: batch.end,
  lamport: batch.endLamport,
  nextId: batch.nextId,
});

export class LogicalLog {
  #beginning: Position;
  /** The lowest id after `#beginning`. We track it because the entry that agrees on this start may not have arrived yet. */
  #lowestId: number;
  #runs: EpochRun[];
  readonly #tail: Batch[];
  readonly #tailBytesMax: number;
  #tailFrom = 0; // Earlier batches are evicted. The array is compacted when they exceed a quarter of the budget.
  #leftBytes = 0;
  #tailBytes = 0;
  #floor: LogBoundary;
  #messageLamport: Lamport;
  #end: LogBoundary;
  #commit: LogBoundary;
  /** The last index on this node's own disk. Only batches up to here may be evicted from memory. */
  durable: Index;
  readonly configurations: Configurations;

  constructor(recovered: RecoveredLog, tailBytesMax: number, roster: Roster | null = null) {
    this.#beginning = recovered.beginning ?? start;
    this.#lowestId = recovered.lowestId ?? 1;
    // The roster applies only to a log that starts at the first entry. A trimmed part may have changed the voters (R26).
    this.configurations = new Configurations(this.#beginning.index > 0 ? null : roster, recovered.configurations);
    this.#runs = [...recovered.runs];
    this.#tail = [...recovered.tail];
    this.#tailBytesMax = tailBytesMax;
    this.#floor = recovered.floor;
    this.#messageLamport = recovered.messageLamport;
    this.#end = this.#floor;
    this.#commit = this.#floor;
    for (const batch of this.#tail) {
      this.#tailBytes += batch.bytes.length;
      this.#end = markAfter(batch);
      if (batch.endIndex <= recovered.commit) this.#commit = this.#end;
    }
    this.durable = this.last.index;
    this.configurations.commitTo(recovered.commit);
    invariant(
      this.#commit.position.index === recovered.commit,
      'log tail',
      'the recovered tail does not reach the commit index',
    );
  }

  /** The entry just before the first stored one. */
  get beginning(): Position {
    return this.#beginning;
  }
  get lowestId(): number {
    return this.#lowestId;
  }
  get last(): Position {
    return this.#end.position;
  }
  get lastLamport(): Lamport {
    return this.#end.lamport;
  }
  get nextId(): number {
    return this.#end.nextId;
  }
  get commit(): Index {
    return this.#commit.position.index;
  }
  /** The Lamport time of the last committed entry, including barriers. Lamport tokens are compared with this. */
  get commitLamport(): Lamport {
    return this.#commit.lamport;
  }
  /** Higher ids have not been handed out yet. */
  get lastCommittedId(): number {
    return this.#commit.nextId - 1;
  }
  /** The next range of ids after `id`. */
  idsAfter(id: number): Ids {
    return this.configurations.idsAfter(id, this.commit, this.#lowestId);
  }
  /**
   * Whether the files begin after the committed start, and the entry of that trim is still to be copied (R34).
   */
  get awaitsTrim(): boolean {
    const { configurations, commit } = this;
    return (
      this.#beginning.index + 1 > configurations.committedAt(commit).start.index &&
      !configurations.hasRescueThatKeptStart(commit)
    );
  }
  /**
   * The epoch of the log's first entry, or 0 if that entry is uncommitted or trimmed. Together with the cluster id it identifies
   * the log: a log that was restarted from scratch under the same cluster id has a different first epoch.
   */
  get firstEpoch(): Epoch {
    return this.commit === 0 || this.#beginning.index > 0 ? 0 : (this.#runs[0]?.epoch ?? 0);
  }

  /** The Lamport time of the newest committed message, or 0 if there is none. Valid only right after recovery. */
  get lastCommittedMessageLamport(): Lamport {
    for (let i = this.#tailPlace(this.commit) - 1; i >= this.#tailFrom; i--) {
      const batch = this.#tail[i] as Batch;
      if (batch.type === 'data') return batch.endLamport;
    }
    return this.#messageLamport;
  }

  /** Returns 0 before the beginning and after the last entry. */
  epochAt(index: Index): Epoch {
    if (index < 1 || index > this.last.index) return 0;
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i] as EpochRun;
      if (run.firstIndex <= index) return run.epoch;
    }
    return 0;
  }

  /** The position of the entry at `index`, which must be in the log. */
  positionAt(index: Index): Position {
    return { epoch: this.epochAt(index), index };
  }

  /** Whether the log matches at `position`. Any position before the beginning matches, because that part was committed. */
  holds(position: Position): boolean {
    if (samePosition(position, start) || position.index < this.#beginning.index) return true;
    return position.epoch > 0 && this.epochAt(position.index) === position.epoch;
  }
  /** Whether the log already contains this batch from a leader, or did before it was trimmed. */
  has(batch: Batch): boolean {
    return batch.endIndex <= this.#beginning.index || this.epochAt(batch.endIndex) === batch.epoch;
  }

  /**
   * What to write for a batch that this log does not have, and which follows `previous`. This log may end inside a compacted batch,
   * or differ from some point of it on. It then keeps its entries of that epoch, because it may have committed them (R136).
   */
  missingPartOf(previous: Position, batch: Batch): { readonly previous: Position; readonly batch: Batch } {
    const common = batch.type === 'compacted' ? this.hintBelow(batch.end) : previous;
    const overlaps = common.epoch === batch.epoch && common.index > previous.index;
    return overlaps ? { previous: common, batch: compactedAfter(batch, common.index) } : { previous, batch };
  }
  /** The highest index up to `index` that this log can commit. A leader's batch may end inside a compacted one of this log (R136). */
  batchEndUpTo(index: Index): Index {
    const next = index > this.commit ? this.#tail[this.#tailPlace(index)] : undefined;
    return next?.type === 'compacted' ? next.baseIndex - 1 : index;
  }

  /**
   * The last entry whose epoch and index are both at most those of `position`. The peer should look for the common prefix there
   * next. Each answer is strictly below the peer's entry, so the search terminates.
   */
  hintBelow(position: Position): Position {
    let end = this.last.index;
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const { epoch, firstIndex } = this.#runs[i] as EpochRun;
      if (epoch <= position.epoch && firstIndex <= position.index)
        return { epoch, index: Math.min(end, position.index) };
      end = firstIndex - 1;
    }
    return start;
  }

  append(batch: Batch): void {
    invariant(
      batch.baseIndex === this.last.index + 1,
      'log continuity',
      `batch ${batch.baseIndex} does not follow ${this.last.index}`,
    );
    const firstId = expectedFirstId(this.nextId, batch);
    invariant(batch.firstId === firstId, 'log continuity', `first id ${batch.firstId}, expected ${firstId}`);
    invariant(batch.epoch >= this.last.epoch, 'L2', `epoch ${batch.epoch} cannot follow epoch ${this.last.epoch}`);
    if (batch.epoch !== this.last.epoch) this.#runs.push({ epoch: batch.epoch, firstIndex: batch.baseIndex });
    this.#tail.push(batch);
    this.#tailBytes += batch.bytes.length;
    this.#end = markAfter(batch);
    this.configurations.append(batch);
  }

  /** Replaces the whole log with `batch` (R34). Everything before the batch counts as committed. */
  replaceLog(previous: Position, batch: Batch): void {
    invariant(
      this.commit < previous.index,
      'R7',
      `cannot start the log after ${previous.index}: committed up to ${this.commit}`,
    );
    this.#beginning = previous;
    this.#lowestId = batch.firstId;
    this.#runs = runsFrom(previous);
    this.#tail.length = 0;
    this.#tailFrom = 0;
    this.#leftBytes = 0;
    this.#tailBytes = 0;
    this.#floor = markBefore(batch, previous);
    this.#end = this.#floor;
    this.#commit = this.#floor;
    this.#messageLamport = 0;
    this.durable = previous.index;
    this.configurations.forget();
    this.append(batch);
  }

  /** Records that the segment files now start after `beginning` (R35). Batches in memory stay until they are evicted. */
  beginAt(beginning: Position, lowestId: number): void {
    if (beginning.index <= this.#beginning.index) return;
    invariant(
      beginning.index <= this.commit,
      'R35',
      `cannot start the log at ${beginning.index}: committed up to ${this.commit}`,
    );
    this.#runs = [...runsFrom(beginning), ...this.#runs.filter(({ firstIndex }) => firstIndex > beginning.index)];
    this.#beginning = beginning;
    this.#lowestId = lowestId;
    this.configurations.forgetBefore(beginning.index + 1);
  }

  /** Truncates the log after `index`, which must be the end of a batch in the tail. */
  cutAfter(index: Index): void {
    invariant(index >= this.commit, 'R7', `cannot replace entries after ${index}: committed up to ${this.commit}`);
    while (this.#tail.length > this.#tailFrom) {
      const batch = this.#tail[this.#tail.length - 1] as Batch;
      if (batch.endIndex <= index) break;
      invariant(batch.baseIndex > index, 'batch boundary', `truncating at ${index} would split a batch`);
      this.#tail.pop();
      this.#tailBytes -= batch.bytes.length;
    }
    const newest = this.#tail[this.#tail.length - 1];
    this.#end = newest && this.#tail.length > this.#tailFrom ? markAfter(newest) : this.#floor;
    invariant(
      this.last.index === index,
      'log tail',
      `cannot truncate at ${index}: the tail begins at ${this.last.index}`,
    );
    while (this.#runs.length > 0 && (this.#runs[this.#runs.length - 1] as EpochRun).firstIndex > index)
      this.#runs.pop();
    this.configurations.cutAfter(index);
  }

  /** Advances the commit index to `index`, which must be the end of a batch. Returns the newly committed batches. */
  commitTo(index: Index): readonly Batch[] {
    const from = this.#tailPlace(this.commit);
    const committed: Batch[] = [];
    for (let i = from; i < this.#tail.length; i++) {
      const batch = this.#tail[i] as Batch;
      if (batch.endIndex > index) break;
      committed.push(batch);
    }
    const newest = committed[committed.length - 1];
    invariant(newest?.endIndex === index, 'R8', `commit ${index} is not the end of a batch after ${this.commit}`);
    this.#commit = markAfter(newest);
    this.configurations.commitTo(index);
    this.#shrink();
    return committed;
  }

  /**
   * Returns whole batches, starting with the one that holds index + 1: up to `maxBytes`, but at least one. Returns none at the
   * end of the log, and 'cold' if they are no longer in memory.
   */
  batchesAfter(index: Index, maxBytes: number): readonly Batch[] | 'cold' {
    if (index < Math.max(this.#floor.position.index, this.#beginning.index)) return 'cold';
    const batches: Batch[] = [];
    let bytes = 0;
    for (let i = this.#tailPlace(index); i < this.#tail.length; i++) {
      const batch = this.#tail[i] as Batch;
      if (batches.length > 0 && bytes + batch.bytes.length > maxBytes) break;
      batches.push(batch);
      bytes += batch.bytes.length;
    }
    return batches;
  }

  /** Like `batchesAfter`, but by message id and limited to committed batches. */
  committedAfterId(id: number, maxBytes: number): readonly Batch[] | 'cold' {
    if (id >= this.lastCommittedId) return [];
    if (id + 1 < this.#floor.nextId) return 'cold';
    const first = partitionPoint(this.#tail, ({ nextId }) => nextId <= id + 1, this.#tailFrom);
    const batches: Batch[] = [];
    let bytes = 0;
    for (let at = first; at < this.#tail.length; at++) {
      const batch = this.#tail[at] as Batch;
      if (batch.endIndex > this.commit || (batches.length > 0 && bytes + batch.bytes.length > maxBytes)) break;
      batches.push(batch);
      bytes += batch.bytes.length;
    }
    return batches;
  }

  /** The array index of the batch that holds index + 1. */
  #tailPlace(index: Index): number {
    return partitionPoint(this.#tail, ({ endIndex }) => endIndex <= index, this.#tailFrom);
  }

  #shrink(): void {
    while (this.#tailBytes > this.#tailBytesMax && this.#tailFrom < this.#tail.length) {
      const oldest = this.#tail[this.#tailFrom] as Batch;
      if (oldest.endIndex > this.commit || oldest.endIndex > this.durable) break;
      this.#tailBytes -= oldest.bytes.length;
      this.#leftBytes += oldest.bytes.length;
      this.#floor = markAfter(oldest);
      this.#tailFrom++;
    }
    if (this.#leftBytes * 4 > this.#tailBytesMax) {
      this.#tail.splice(0, this.#tailFrom);
      this.#tailFrom = 0;
      this.#leftBytes = 0;
    }
  }
}
