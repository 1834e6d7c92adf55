/**
 * Trims the log: the leader moves the log's start forward (R32), after it has copied the idempotency keys of the removed
 * messages into key checkpoints, so that deduplication still works (R33). It first finds its goal, the batch that will be the
 * new start. Where free space is short, it gets there in several steps (R38). Each step has these stages:
 *
 *   1. Choose the step's start, and copy the kept messages that it would pass (trimStep.ts).
 *   2. Read the batches before it, and append their keys as `keys` entries.
 *   3. Wait until the whole log is committed, and append a last `keys` entry with the state of the key table.
 *   4. Append the configuration that moves the start.
 *
 * - Clients keep writing during a trim, which has only about one full entry in flight. They wait only in stage 3, for one round
 *   trip to a majority, so that the state in that entry is correct on every node that commits it.
 * - After a leader change, the new leader starts over. The checkpoints that were already written remain valid.
 */

import { erasesOverdue } from '../../../../database/schema/erasures.ts';
import type { TrimTarget } from '../../../../protocol/archive/state.ts';
import { KeyCheckpoint } from '../../../../protocol/dedup/keyCheckpoint.ts';
import type { CheckpointEntry } from '../../../../protocol/dedup/keyedWrites.ts';
import type { Epoch, Index, Lamport } from '../../../../protocol/epoch.ts';
import type { Batch } from '../../../../protocol/formats/batch.ts';
import { Configuration } from '../../../../protocol/membership/configuration.ts';
import { windowBytes } from '../../../../protocol/progress.ts';
import { tell } from '../../../runtime/system.ts';
import type { BlockedTrim } from '../../../status.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { StreamWriter } from '../streams/streamWriter.ts';
import { type Plan, type Start, TrimStep } from './trimStep.ts';

const isSameTarget = (a: TrimTarget, b: TrimTarget): boolean =>
  'id' in a ? 'id' in b && a.id === b.id : 'index' in b && a.index === b.index;

/** The most keyed messages to process in one turn. Messages in runs are hashed only now, and a read can hold very many. */
const maxKeyedPerTurn = 10_000;
/** Retention tries again much sooner. After a refused trim, this gives the operator time to ask why. */
const blockedForMs = 10 * 60_000;

/** 'nothingToTrim' means that no message can be removed, at least for now. */
type TrimTurn = InternalEntry | null | 'nothingToTrim' | BlockedTrim;

interface Trim {
  readonly target: TrimTarget;
  /** Null until the batch is found. */
  goal: Start | null;
  /** A trim that has made a step goes on to its goal. */
  hasMoved: boolean;
  step: TrimStep | null;
  /** Null until the step's copies are committed. */
  keys: KeyProgress | null;
}

interface KeyProgress {
  readonly start: Start;
  readonly checkpoint: KeyCheckpoint;
  /** The entries to be removed have been read up to this index. */
  readTo: Index;
  /** The indexes of the newest and the first key checkpoint of this step, or 0 if there is none yet. */
  checkpointIndex: Index;
  firstCheckpointIndex: Index;
  /** How much of the checkpoint's `takenBytes` is known to be committed. */
  committedBytes: number;
  /** Whether the checkpoint of stage 3 has been appended, or is not needed. */
  hasLastCheckpoint: boolean;
}

export class Trimmer {
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #streams: StreamWriter;
  #trim: Trim | null = null;
  /** No other trim starts during a read: it would take the reply for its own, and remove the wrong messages. */
  #isReading = false;

  constructor(core: Core, epoch: Epoch, streams: StreamWriter) {
    this.#streams = streams;
    this.#core = core;
    this.#epoch = epoch;
    streams.plannedStart = () => this.#trim?.goal?.lamport ?? 0;
  }

  /** Whether client writes must wait, because the last key checkpoint needs a fully committed log. */
  get isClosing(): boolean {
    const progress = this.#trim?.keys;
    return !!progress && !this.needsTable && this.#isAllRead(progress) && !progress.hasLastCheckpoint;
  }
  /** Whether the new start would pass the checkpoint of the stream table, so that a new checkpoint must come first (R49). */
  get needsTable(): boolean {
    const { tableFrom } = this.#core.configuration;
    return tableFrom > 0 && tableFrom < (this.#trim?.keys?.start.index ?? 0);
  }
  /** The entries from this index on may be parts of a copy that no row names yet. It is infinite unless a step is copying. */
  get copyingFrom(): Index {
    const step = this.#trim?.step;
    return step && !step.outcome ? step.firstIndex : Number.POSITIVE_INFINITY;
  }
  /** Whether a trim to this target has made some of its steps, but not all. */
  isHalfwayTo(target: TrimTarget): boolean {
    return this.#trim?.hasMoved === true && isSameTarget(this.#trim.target, target);
  }

  /**
   * Returns the next entry of the trim, null if something else must happen first, or why it has been given up. The newest
   * configuration must be committed.
   */
  next(target: TrimTarget): TrimTurn {
    const { log, configuration } = this.#core;
    if (this.#isReading) return null;
    if (!this.#trim || !isSameTarget(this.#trim.target, target))
      this.#trim = { target, goal: null, hasMoved: false, step: null, keys: null };
    const trim = this.#trim;
    const { goal } = trim;
    if (!goal) return this.#find(target);
    if (trim.keys && trim.keys.checkpointIndex <= log.commit)
      trim.keys.committedBytes = trim.keys.checkpoint.takenBytes;
    else if (trim.keys && !this.#mayGoAhead(trim.keys)) return null;
    const removesStreams = configuration.tableFrom > 0 && goal.index > configuration.start.index;
    if (goal.firstId <= configuration.start.firstId && !removesStreams) {
      this.#trim = null;
      return 'nothingToTrim';
    }
    if (!trim.step || (!trim.keys?.hasLastCheckpoint && trim.step.isTooLarge)) {
      const isOptional = 'index' in target && !trim.hasMoved && !this.#erasesOverdue(goal.lamport);
      trim.step = new TrimStep(this.#core, this.#streams, goal, isOptional);
      trim.keys = null;
    }
    const copies = trim.step.next();
    const { outcome } = trim.step;
    if (!outcome) return copies;
    if ('cause' in outcome) return this.#giveUp(outcome);
    trim.keys ??= this.#beginKeys(outcome);
    return this.needsTable ? null : this.#saveKeys(trim, trim.keys);
  }

  /**
   * Whether to go on while `keys` entries are uncommitted. Each trim leaves a small entry for the later ones to carry over. With a
   * round trip for each of those, retention would get slower and slower, and fall behind the writers.
   */
  #mayGoAhead({ checkpoint, committedBytes, hasLastCheckpoint }: KeyProgress): boolean {
    return !hasLastCheckpoint && checkpoint.takenBytes - committedBytes < this.#core.applier.streamSizes.keyEntryBytes;
  }

  #beginKeys({ start, keyBytes }: Plan): KeyProgress {
    const { log, keys, keyAge, clock, applier, configuration } = this.#core;
    const { keyEntryBytes } = applier.streamSizes;
    const checkpoint = new KeyCheckpoint(keys, keyEntryBytes, keyAge.oldTo(clock.now()), keyBytes);
    const unread = checkpoint.begin({ index: start.index - 1, lamport: start.lamport - 1 });
    return {
      start,
      checkpoint,
      readTo: Math.max(configuration.start.index - 1, log.beginning.index, unread),
      checkpointIndex: 0,
      firstCheckpointIndex: 0,
      committedBytes: 0,
      hasLastCheckpoint: start.index === configuration.start.index,
    };
  }

  #saveKeys(trim: Trim, progress: KeyProgress): InternalEntry | null {
    const { log, keys } = this.#core;
    const part = progress.checkpoint.next();
    if (part) return this.#checkpointEntry(progress, () => part);
    if (!this.#isAllRead(progress)) return this.#fetch(progress.readTo, windowBytes);
    if (progress.hasLastCheckpoint) return this.#moveStart(trim, progress);
    if (log.commit < log.last.index) return null;
    progress.hasLastCheckpoint = true;
    return this.#checkpointEntry(progress, () =>
      progress.checkpoint.remembered(keys.remembered(this.#core.firstEpoch)),
    );
  }

  /** Each step of a requested trim counts as a revision, and those of retention do not. */
  #moveStart(trim: Trim, { start, firstCheckpointIndex }: KeyProgress): InternalEntry {
    const { configuration } = this.#core;
    const isLast = start === trim.goal;
    this.#trim = isLast ? null : { ...trim, hasMoved: true, step: null, keys: null };
    const content = (index: Index): Configuration =>
      new Configuration({
        ...configuration,
        start: { index: start.index, firstId: start.firstId },
        startLamport: configuration.tableFrom > 0 ? start.lamport : 0,
        keysFrom: firstCheckpointIndex,
        revision: 'id' in trim.target ? index : configuration.revision,
      });
    return { type: 'config', content };
  }

  /** Whether the new start would remove deleted messages that have outlived retention's age limit (R78). */
  #erasesOverdue(start: Lamport): boolean {
    const { applier, configuration, wallClock } = this.#core;
    const { keep, startLamport } = configuration;
    return (
      keep.seconds > 0 &&
      erasesOverdue(applier.table.erasures, startLamport, start, wallClock.now(), keep.seconds * 1000)
    );
  }

  /** Reports the obstacle. That ends early when the log's start or its settings change, or the stream is gone. */
  #giveUp(blocked: BlockedTrim): BlockedTrim {
    this.#trim = null;
    const core = this.#core;
    const { start, revision } = core.configuration;
    const until = core.clock.now() + blockedForMs;
    core.blockedTrim = () => {
      const isUnchanged = core.configuration.start.index === start.index && core.configuration.revision === revision;
      const isGone = blocked.streamId > 0 && !core.applier.table.get(blocked.streamId);
      return isUnchanged && core.clock.now() < until && !isGone ? blocked : null;
    };
    return blocked;
  }

  /** Cancels the trim, because it is no longer requested. */
  abandon(): void {
    this.#trim = null;
  }

  #checkpointEntry(progress: KeyProgress, content: () => CheckpointEntry): InternalEntry {
    return {
      type: 'keys',
      content: (index) => {
        progress.checkpointIndex = index;
        progress.firstCheckpointIndex ||= index;
        return content();
      },
    };
  }

  #isAllRead({ start, readTo, checkpoint }: KeyProgress): boolean {
    return readTo + 1 >= start.index && !checkpoint.isReady;
  }

  // ---------------------------------------------------------------------------------------------------- reading

  #find(target: TrimTarget): null {
    const { log, scope } = this.#core;
    if ('index' in target) return this.#fetch(target.index - 1, 1);
    this.#isReading = true;
    const afterId = target.id - 1;
    const found = log.committedAfterId(afterId, 1);
    if (found !== 'cold') this.#reply(0, found);
    else tell(scope, 'writer', { type: 'messages.read', afterId, maxBytes: 1, reply: (read) => this.#reply(0, read) });
    return null;
  }

  #fetch(after: Index, maxBytes: number): null {
    const { log, scope } = this.#core;
    this.#isReading = true;
    const found = log.batchesAfter(after, maxBytes);
    if (found !== 'cold') this.#reply(after, found);
    else tell(scope, 'writer', { type: 'log.read', after, maxBytes, reply: (read) => this.#reply(after, read) });
    return null;
  }
  /** Always replies with a separate event, even from memory, so that other queued events are handled first. */
  #reply(after: Index, batches: readonly Batch[]): void {
    const { scope, self: peer } = this.#core;
    tell(scope, 'pipeline', { type: 'log.read-back', peer, purpose: 'trim', epoch: this.#epoch, after, batches });
  }

  readBack(batches: readonly Batch[]): void {
    const trim = this.#trim;
    const [first] = batches;
    this.#isReading = false;
    if (!trim) return;
    // The entries may have been removed in the meantime.
    if (!first) return this.abandon();
    if (trim.keys) return this.#addKeys(trim.keys, batches);
    const firstId = 'id' in trim.target ? trim.target.id : first.firstId;
    trim.goal = { index: first.baseIndex, firstId, lamport: first.baseLamport };
  }

  #addKeys(progress: KeyProgress, batches: readonly Batch[]): void {
    let keyed = 0;
    for (const batch of batches) {
      if (batch.baseIndex >= progress.start.index || keyed >= maxKeyedPerTurn) break;
      if (batch.hasKeys || batch.type === 'compacted') keyed += batch.count;
      progress.checkpoint.add(batch, progress.readTo, progress.start.index);
      progress.readTo = batch.endIndex;
    }
    if (progress.readTo + 1 >= progress.start.index) progress.checkpoint.finish();
  }
}
