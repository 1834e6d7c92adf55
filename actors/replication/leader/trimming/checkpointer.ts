/**
 * Writes checkpoints of the stream table into the log (R49):
 *
 *   due --> a part --committed--> the next part … --> a configuration whose `tableFrom` names the first part
 *
 * A checkpoint is due before the first stream, before the log's start would pass the last one, and when a starting node would
 * have too much to read. Compaction can ask for a pair of them (quietLog.ts). If leadership ends in the middle of one, the previous
 * checkpoint remains in force.
 */

import { Checkpoint } from '../../../../database/table/checkpoint.ts';
import type { Index } from '../../../../protocol/epoch.ts';
import type { CheckpointSizes } from '../../../../protocol/membership/compactionState.ts';
import { Configuration } from '../../../../protocol/membership/configuration.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { StreamWriter } from '../streams/streamWriter.ts';
import type { Horizon } from './horizon.ts';
import { QuietLog } from './quietLog.ts';

/** Checkpoints take about a third of the log at most, assuming 65 bytes for each row. With fewer, a start would take longer. */
const bytesBetweenPerRow = 2 * 65;

interface Running {
  readonly parts: Checkpoint;
  readonly sizes: CheckpointSizes;
  /** The indexes of its first part and of its newest one. */
  readonly from: Index;
  last: Index;
}

export class Checkpointer {
  readonly #core: Core;
  readonly #writer: StreamWriter;
  readonly #horizon: Horizon;
  readonly #quietLog: QuietLog;
  /** How many checkpoints have been asked for, and are not complete yet. */
  #wanted = 0;
  #running: Running | null = null;

  constructor(core: Core, writer: StreamWriter, horizon: Horizon) {
    this.#core = core;
    this.#writer = writer;
    this.#horizon = horizon;
    this.#quietLog = new QuietLog(core);
  }

  want(): void {
    this.#wanted ||= 1;
  }
  get isWanted(): boolean {
    return this.#wanted > 0;
  }
  /** Runs on each heartbeat, once the barrier is committed. */
  look(): void {
    if (!this.isWanted && !this.#running && this.#quietLog.look()) this.#wanted = 2;
  }

  get isDue(): boolean {
    const { configuration, applier, diskFull, room } = this.#core;
    const { streams, streamSizes } = applier;
    if (this.isWanted || this.#running) return true;
    const { size, producerCount, timers } = streams.table;
    const rows = size + producerCount + timers.size;
    const hasGrown = streams.bytesSinceCheckpoint > Math.max(streamSizes.checkpointGapBytes, rows * bytesBetweenPerRow);
    if (configuration.tableFrom === 0 || !hasGrown || diskFull) return false;
    // This checkpoint only makes starts faster, so it leaves the reserve alone (R38).
    return room.bytes > room.reserve + streams.table.checkpointBytes;
  }

  /** Returns the next entry, which must be appended at once, or null while the previous part is uncommitted. */
  next(): InternalEntry | null {
    const { log, configuration, applier } = this.#core;
    this.#running ??= {
      parts: new Checkpoint(this.#writer.table, applier.streamSizes.partBytes),
      sizes: this.#quietLog.sizesOfNext,
      from: log.last.index + 1,
      last: 0,
    };
    const { parts, sizes, from, last } = this.#running;
    if (last > log.commit) return null;
    if (!parts.isComplete) {
      this.#running.last = log.last.index + 1;
      return this.#writer.entryOf([{ head: () => parts.nextPart() }]);
    }
    this.#running = null;
    this.#wanted = Math.max(0, this.#wanted - 1);
    const compaction = {
      ...this.#horizon.towards(configuration.tableFrom),
      checkpointSizes: sizes,
    };
    return { type: 'config', content: () => new Configuration({ ...configuration, ...compaction, tableFrom: from }) };
  }
}
