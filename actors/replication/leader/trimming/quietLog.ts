/**
 * Decides when to write a pair of checkpoints for the sake of compaction (R151). A busy log gets checkpoints anyway, but a quiet one
 * would keep its newest writes after the horizon for ever.
 *
 * The leader does not know which of those writes are dead, and need not know. Once the horizon has passed them, each node frees them
 * whenever they die, without another checkpoint. So the *backlog* is all that a pair would put before the horizon: the stream writes since
 * the older checkpoint, plus whatever the last two checkpoints are larger than two new ones.
 *
 * This cannot loop. After a pair, the backlog is 0 until there are new writes. Unless the disks are full, those must be larger than the
 * next pair.
 */

import type { Index } from '../../../../protocol/epoch.ts';
import type { CheckpointSizes } from '../../../../protocol/membership/compactionState.ts';
import type { Core } from '../../core.ts';

/** A log is quiet if a period adds at most this share to its backlog. So any steady load gets at most one pair in 512 periods. */
const quietGrowthShare = 1 / 512;
/** Disks that are filling up cannot wait for a whole period. */
const looksPerPeriodIfShort = 10;

export class QuietLog {
  readonly #core: Core;
  /** The state of the log at the last look. */
  #seen: { readonly at: number; readonly tableFrom: Index; readonly writtenBytes: number };

  constructor(core: Core) {
    this.#core = core;
    this.#seen = { at: core.clock.now(), tableFrom: 0, writtenBytes: 0 };
  }

  /** The sizes to record for a checkpoint that begins now. */
  get sizesOfNext(): CheckpointSizes {
    const { table, streams } = this.#core.applier;
    const earlierBytes = this.#sizes.checkpointBytes + streams.writesSinceCheckpoint.bytes;
    return { checkpointBytes: Math.ceil(table.checkpointBytes), earlierBytes };
  }
  /** A log that has just been raised has recorded no sizes, so the whole log counts as its newest checkpoint. */
  get #sizes(): CheckpointSizes {
    const { configuration, space, applier } = this.#core;
    const unknownBytes = configuration.tableFrom > 0 ? (space?.log ?? applier.streamSizes.checkpointGapBytes) : 0;
    return configuration.checkpointSizes ?? { checkpointBytes: unknownBytes, earlierBytes: 0 };
  }

  /** Returns whether a pair is due. Call this on each heartbeat, unless a checkpoint is under way. */
  look(): boolean {
    const { compacts, configuration, applier, room, diskFull, clock } = this.#core;
    const { tableFrom } = configuration;
    if (!compacts || tableFrom === 0) return false;
    const { quietMs, quietGarbageBytes } = applier.streamSizes;
    const isShort = diskFull || room.isShort;
    const seen = this.#seen;
    if (clock.now() < seen.at + quietMs / (isShort ? looksPerPeriodIfShort : 1)) return false;
    const writtenBytes = applier.streams.writesSinceCheckpoint.bytes;
    this.#seen = { at: clock.now(), tableFrom, writtenBytes };

    const pairBytes = 2 * applier.table.checkpointBytes;
    const backlog = this.#sizes.earlierBytes + this.#sizes.checkpointBytes + writtenBytes - pairBytes;
    if (backlog <= quietGarbageBytes || !room.fitsTwoCheckpoints) return false;
    const isQuiet = tableFrom === seen.tableFrom && writtenBytes - seen.writtenBytes <= quietGrowthShare * backlog;
    // Full disks get no further writes, so their backlog would never grow to the size of a large pair.
    if (backlog <= pairBytes) return diskFull && isQuiet;
    return isQuiet || (isShort && backlog > room.segmentBytes);
  }
}
