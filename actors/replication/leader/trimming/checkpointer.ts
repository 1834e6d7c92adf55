/**
 * Writes checkpoints of the stream table into the log (R49):
 *
 *   due --> a part --committed--> the next part … --> a configuration whose `tableFrom` names the first part
 *
 * A checkpoint is due before the first stream, before the log's start would pass the last one, and when a starting node would
 * have too much to read. If leadership ends in the middle of one, the previous checkpoint remains in force.
 */

import { Checkpoint } from '../../../database/table/checkpoint.ts';
import type { Index } from '../../../protocol/epoch.ts';
import { Configuration } from '../../../protocol/membership/configuration.ts';
import type { Core } from '../../core.ts';
import type { InternalEntry } from '../internalEntry.ts';
import type { StreamWriter } from '../streams/streamWriter.ts';

/** Checkpoints take about a third of the log at most, assuming 65 bytes for each row. With fewer, a start would take longer. */
const bytesBetweenPerRow = 2 * 65;

export class Checkpointer {
  readonly #core: Core;
  readonly #writer: StreamWriter;
  #isWanted = false;
  #running: { readonly parts: Checkpoint; readonly from: Index; last: Index } | null = null;

  constructor(core: Core, writer: StreamWriter) {
    this.#core = core;
    this.#writer = writer;
  }

  want(): void {
    this.#isWanted = true;
  }
  get isDue(): boolean {
    const { configuration, applier, diskFull, room } = this.#core;
    const { streams, streamSizes } = applier;
    if (this.#isWanted || this.#running) return true;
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
      parts: new Checkpoint(this.#writer.table, applier.streamSizes.partBytes, this.#writer.version),
      from: log.last.index + 1,
      last: 0,
    };
    const { parts, from, last } = this.#running;
    if (last > log.commit) return null;
    if (!parts.isComplete) {
      this.#running.last = log.last.index + 1;
      return this.#writer.entryOf([{ head: () => parts.nextPart() }]);
    }
    this.#running = null;
    this.#isWanted = false;
    return { type: 'config', content: () => new Configuration({ ...configuration, tableFrom: from }) };
  }
}
