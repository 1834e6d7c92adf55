/**
 * A checkpoint of the stream table, written into the log in parts while clients go on writing (R49).
 *
 * Each part must be taken from the table at the end of the log, at the moment when it is appended. A row from the committed
 * table would undo the writes between the commit and that part. Streams that are created meanwhile need no part, because their
 * creation follows the first one.
 */
import { streamSizes } from './limits.ts';
import type { CheckpointedStream, Operation } from './operations.ts';
import type { StreamId } from './rows.ts';
import type { StreamTable } from './table.ts';
import type { Timer } from './timers.ts';

/** A little more than the numbers and flags of one encoded row usually take. */
const rowBytes = 48;

export class Checkpoint {
  readonly #table: StreamTable;
  readonly #partBytes: number;
  /** The streams that are still to be written, or null before the first part. */
  #left: StreamId[] | null = null;
  /** The same for timers. They are listed after the last stream: until then, a starting node may skip the write that sets one. */
  #timersLeft: Timer[] | null = null;

  constructor(table: StreamTable, partBytes = streamSizes.partBytes) {
    this.#table = table;
    this.#partBytes = partBytes;
  }

  get isComplete(): boolean {
    return this.#timersLeft?.length === 0;
  }

  nextPart(): Operation {
    const table = this.#table;
    const groups = this.#left === null ? table.groups.all.map(({ row }) => row) : [];
    const letters = this.#left === null ? table.groups.letters : [];
    this.#left ??= Array.from(table.rows, ({ id }) => id);
    const streams: CheckpointedStream[] = [];
    let bytes = 0;
    while (bytes < this.#partBytes && this.#left.length > 0) {
      const row = table.get(this.#left.pop() as StreamId);
      if (!row) continue;
      const stream = table.whole(row);
      const { producers, positions } = stream;
      streams.push(stream);
      const texts = [row.name, row.settings.contentType + (row.seq ?? ''), ...producers.map(({ id }) => id)];
      texts.push(...positions.map(({ error, lease }) => (error ?? '') + (lease?.worker ?? '')));
      bytes += (row.copy?.parts.length ?? 0) * 16;
      for (const text of texts) bytes += rowBytes / 2 + Buffer.byteLength(text);
    }
    if (this.#left.length === 0) this.#timersLeft ??= [...table.timers];
    const timers: Timer[] = [];
    while (bytes < this.#partBytes && this.#timersLeft?.length) {
      const timer = this.#timersLeft.pop() as Timer;
      if (table.timers.get(timer.stream, timer.name) !== timer) continue;
      timers.push(timer);
      bytes += rowBytes / 2 + Buffer.byteLength(timer.name + timer.value);
    }
    return { kind: 'checkpoint', groups, streams, letters, timers };
  }
}
