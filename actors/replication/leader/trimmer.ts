/**
 * Trims the log: the leader moves the log's start forward (R32), after it has copied the idempotency keys of the removed
 * messages into key checkpoints, so that deduplication still works (R33). The steps are:
 *
 *   1. Find the batch that will be the new start. Copy the kept streams that it would pass (R51).
 *   2. Read the batches before it, and append their keys as `keys` entries.
 *   3. Wait until the whole log is committed, and append a last `keys` entry with the state of the key table.
 *   4. Append the configuration that moves the start.
 *
 * - Clients keep writing during a trim, which has only one entry in flight at a time. They wait only in step 3, for one round
 *   trip to a majority, so that the state in that entry is correct on every node that commits it.
 * - After a leader change, the new leader starts over. The checkpoints that were already written remain valid.
 */

import type { TrimTarget } from '../../protocol/archive/state.ts';
import { KeyCheckpoint } from '../../protocol/dedup/keyCheckpoint.ts';
import type { CheckpointEntry } from '../../protocol/dedup/keyedWrites.ts';
import type { Epoch, Index, Lamport } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { Configuration } from '../../protocol/membership/configuration.ts';
import { windowBytes } from '../../protocol/progress.ts';
import { erasesOverdue } from '../../protocol/streams/erasures.ts';
import { tell } from '../../runtime/system.ts';
import type { BlockedTrim } from '../../status.ts';
import type { Core } from '../core.ts';
import { Copier } from './copier.ts';
import type { InternalEntry } from './internalEntry.ts';
import type { StreamWriter } from './streamWriter.ts';

const isSameTarget = (a: TrimTarget, b: TrimTarget): boolean =>
  'id' in a ? 'id' in b && a.id === b.id : 'index' in b && a.index === b.index;

/** The most keyed messages to process in one turn. Messages in runs are hashed only now, and a read can hold very many. */
const maxKeyedPerTurn = 10_000;
/** Retention copies kept streams only in a log this many times their size, so that copying takes a small share of it (R51). */
const minLogPerKeptByte = 4;
/** Full disks have only a little room left, which the entries that free space need too (R38). */
const maxCopyOnFullDisk = 4 * 1024 * 1024;
/** Retention tries again much sooner. After a refused trim, this gives the operator time to ask why. */
const blockedForMs = 10 * 60_000;

/** 'nothingToTrim' means that no message can be removed, at least for now. 'noRoom' means that kept streams cannot be copied. */
type TrimStep = InternalEntry | null | 'nothingToTrim' | 'noRoom';

interface TrimProgress {
  readonly target: TrimTarget;
  readonly checkpoint: KeyCheckpoint;
  /** Null until the batch is found. */
  start: Configuration['start'] | null;
  startLamport: Lamport;
  /** Null until the start is found. */
  copier: Copier | null;
  /** The entries to be removed have been read up to this index. */
  readTo: Index;
  /** The indexes of the newest and the first key checkpoint of this trim, or 0 if there is none yet. */
  checkpointIndex: Index;
  firstCheckpointIndex: Index;
  /** Whether the checkpoint of step 3 has been appended, or is not needed. */
  hasLastCheckpoint: boolean;
}

export class Trimmer {
  readonly #core: Core;
  readonly #epoch: Epoch;
  readonly #streams: StreamWriter;
  #progress: TrimProgress | null = null;
  /** No other trim starts during a read: it would take the reply for its own, and remove the wrong messages. */
  #isReading = false;

  constructor(core: Core, epoch: Epoch, streams: StreamWriter) {
    this.#streams = streams;
    this.#core = core;
    this.#epoch = epoch;
    streams.plannedStart = () => this.#progress?.startLamport ?? 0;
  }

  /** Whether client writes must wait, because the last key checkpoint needs a fully committed log. */
  get isClosing(): boolean {
    const progress = this.#progress;
    return (
      progress?.copier?.isDone === true && !this.needsTable && this.#isAllRead(progress) && !progress.hasLastCheckpoint
    );
  }
  /** Whether the new start would pass the checkpoint of the stream table, so that a new checkpoint must come first (R49). */
  get needsTable(): boolean {
    const { tableFrom } = this.#core.configuration;
    return this.#progress?.copier?.isDone === true && tableFrom > 0 && tableFrom < (this.#progress?.start?.index ?? 0);
  }

  /**
   * Returns the next entry of the trim, null if something else must happen first, or why it has been given up. The newest
   * configuration must be committed.
   */
  next(target: TrimTarget, revision: (index: Index) => Index): TrimStep {
    const { log, keys, keyAge, clock, diskFull, streamSizes } = this.#core;
    if (this.#isReading) return null;
    if (!this.#progress || !isSameTarget(this.#progress.target, target)) {
      const checkpoint = new KeyCheckpoint(keys, keyAge.oldTo(clock.now()), diskFull, streamSizes.keyEntryBytes);
      this.#progress = {
        target,
        checkpoint,
        start: null,
        startLamport: 0,
        copier: null,
        readTo: 0,
        checkpointIndex: 0,
        firstCheckpointIndex: 0,
        hasLastCheckpoint: false,
      };
    }
    const progress = this.#progress;
    if (progress.checkpointIndex > log.commit) return null;
    if (!progress.start) return this.#find(progress);
    const { newest } = log.configurations;
    const removesStreams = newest.tableFrom > 0 && progress.start.index > newest.start.index;
    if (progress.start.firstId <= newest.start.firstId && !removesStreams) {
      this.#progress = null;
      return 'nothingToTrim';
    }
    if (progress.copier && !progress.copier.isDone) return this.#copy(progress, progress.copier);
    if (this.needsTable) return null;
    const part = progress.checkpoint.next();
    if (part) return this.#checkpointEntry(progress, () => part);
    if (!this.#isAllRead(progress)) return this.#read(progress);
    if (!progress.hasLastCheckpoint) {
      if (log.commit < log.last.index) return null;
      progress.hasLastCheckpoint = true;
      return this.#checkpointEntry(progress, () =>
        progress.checkpoint.remembered(keys.remembered(this.#core.firstEpoch)),
      );
    }
    this.#progress = null;
    const { start, firstCheckpointIndex: keysFrom } = progress;
    const startLamport = newest.tableFrom > 0 ? progress.startLamport : 0;
    return {
      type: 'config',
      content: (index) => new Configuration({ ...newest, start, startLamport, keysFrom, revision: revision(index) }),
    };
  }

  #copy({ target, startLamport }: TrimProgress, copier: Copier): TrimStep {
    const { space, diskFull, streams } = this.#core;
    const isLarge = !space || space.log >= minLogPerKeptByte * streams.table.keptBytes;
    const isWorthwhile = 'id' in target || diskFull || isLarge || this.#erasesOverdue(startLamport);
    if (!copier.largest || (isWorthwhile && !copier.isSurveyed)) return copier.next();
    const freeBytes = diskFull ? 0 : (space?.free ?? Number.POSITIVE_INFINITY);
    const hasRoom = copier.dueBytes <= Math.max(freeBytes, maxCopyOnFullDisk);
    if (isWorthwhile && hasRoom) return copier.next();
    this.#progress = null;
    this.#report({ cause: hasRoom ? 'smallLog' : 'noRoom', streamId: copier.largest.id });
    return hasRoom ? 'nothingToTrim' : 'noRoom';
  }

  /** Whether the new start would remove deleted messages that have outlived retention's age limit (R78). */
  #erasesOverdue(start: Lamport): boolean {
    const { streams, configuration, wallClock } = this.#core;
    const { keep, startLamport } = configuration;
    return (
      keep.seconds > 0 &&
      erasesOverdue(streams.table.erasures, startLamport, start, wallClock.now(), keep.seconds * 1000)
    );
  }

  /** The report ends early when the log's start or its settings change, or the stream is gone. */
  #report(blocked: BlockedTrim): void {
    const core = this.#core;
    const { start, revision } = core.configuration;
    const until = core.clock.now() + blockedForMs;
    core.blockedTrim = () => {
      const isUnchanged = core.configuration.start.index === start.index && core.configuration.revision === revision;
      return isUnchanged && core.clock.now() < until && core.streams.table.get(blocked.streamId) ? blocked : null;
    };
  }

  /** Cancels the trim, because it is no longer requested. */
  abandon(): void {
    this.#progress = null;
  }

  #checkpointEntry(progress: TrimProgress, content: () => CheckpointEntry): InternalEntry {
    return {
      type: 'keys',
      content: (index) => {
        progress.checkpointIndex = index;
        progress.firstCheckpointIndex ||= index;
        return content();
      },
    };
  }

  #isAllRead({ start, readTo, checkpoint }: TrimProgress): boolean {
    return start !== null && readTo + 1 >= start.index && !checkpoint.isReady;
  }

  // ---------------------------------------------------------------------------------------------------- reading

  #find(progress: TrimProgress): null {
    const { log, scope } = this.#core;
    const { target } = progress;
    if ('index' in target) return this.#fetch(target.index - 1, 1);
    this.#isReading = true;
    const afterId = target.id - 1;
    const found = log.committedAfterId(afterId, 1);
    if (found !== 'cold') this.#reply(0, found);
    else tell(scope, 'writer', { type: 'messages.read', afterId, maxBytes: 1, reply: (read) => this.#reply(0, read) });
    return null;
  }

  #read(progress: TrimProgress): null {
    return this.#fetch(progress.readTo, windowBytes);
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
    const progress = this.#progress;
    const [first] = batches;
    this.#isReading = false;
    if (!progress) return;
    if (!first) {
      this.#progress = null; // The entries have been removed in the meantime.
      return;
    }
    if (!progress.start) {
      const { log, diskFull } = this.#core;
      const { start, tableFrom } = log.configurations.newest;
      // On full disks, first free what needs no new checkpoint of the stream table (R51).
      if (diskFull && tableFrom > start.index && first.baseIndex > tableFrom) return void this.#fetch(tableFrom - 1, 1);
      progress.start = {
        index: first.baseIndex,
        firstId: 'id' in progress.target && first.baseIndex !== tableFrom ? progress.target.id : first.firstId,
      };
      progress.startLamport = first.baseLamport;
      progress.copier = new Copier(this.#core, this.#streams, progress.startLamport);
      const unread = progress.checkpoint.begin({ index: first.baseIndex - 1, lamport: first.baseLamport - 1 });
      progress.readTo = Math.max(start.index - 1, log.beginning.index, unread);
      if (first.baseIndex === start.index) progress.hasLastCheckpoint = true;
      return;
    }
    let keyed = 0;
    for (const batch of batches) {
      if (batch.baseIndex >= progress.start.index || keyed >= maxKeyedPerTurn) break;
      if (batch.hasKeys) keyed += batch.count;
      progress.checkpoint.add(batch);
      progress.readTo = batch.endIndex;
    }
    if (progress.readTo + 1 >= progress.start.index) progress.checkpoint.finish();
  }
}
