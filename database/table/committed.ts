/** Reads the stream writes in a batch, and applies the committed ones to the stream table. */
import type { Index, Position } from '../../protocol/epoch.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { invariant } from '../../protocol/logicalLog.ts';
import type { StreamSizes } from '../schema/limits.ts';
import { keepWrites, type LoggedWrite, writesIn } from '../schema/loggedWrites.ts';
import { StreamTable, type TableImage } from './table.ts';
import { WritesSinceCheckpoint } from './writesSinceCheckpoint.ts';

export type { LoggedWrite };

const none: readonly LoggedWrite[] = [];

export function streamWritesOf(batch: Batch): readonly LoggedWrite[] {
  if (batch.type !== 'streams') return none;
  const writes = writesIn(batch);
  if (writes === 'malformed') invariant(false, 'R43', `batch ${batch.baseIndex} holds a malformed operation`);
  return writes;
}

/** Whether the leader has logged a reading of the stream clock with this write (R47, R84). */
export const hasClockReading = ({ storedSteps }: LoggedWrite): boolean =>
  storedSteps.some(({ head }) => (head.kind === 'position' ? !!head.charge : 'usedAt' in head && head.usedAt > 0));

/** Whether this is the first part of a checkpoint, in format 6 or later. */
export function beginsCheckpoint(batch: Batch): boolean {
  const head = streamWritesOf(batch)[0]?.storedSteps[0]?.head;
  return head?.kind === 'checkpoint' && head.summary !== null;
}

/** Names a batch by its end and its checksum. */
export interface BatchName extends Position {
  readonly crc: number;
}

/** The stream table of the committed log. */
export class CommittedStreams {
  readonly table: StreamTable;
  /** Batches before this index may have been skipped, so the table is complete only after a checkpoint that starts here or later. */
  readonly knownFrom: Index;
  /** The log lacks messages that were deleted up to this index, so the table is complete only once it has committed that too (R135). */
  completeAt: Index = 0;
  /** How much log a starting node would have to read since the last checkpoint. */
  bytesSinceCheckpoint = 0;
  readonly writesSinceCheckpoint = new WritesSinceCheckpoint();
  /** The size of the stream writes that the newest image lacks (R79). */
  bytesSinceImage = 0;
  /** The last batch of stream writes that the table has applied. */
  lastBatch: BatchName | null = null;

  constructor(sizes?: StreamSizes, knownFrom: Index = 0) {
    this.table = new StreamTable(sizes);
    this.knownFrom = knownFrom;
  }

  /** Starts from the image of a complete table, instead of an empty one. */
  load(image: TableImage, lastBatch: BatchName, bytesSinceCheckpoint: number): void {
    this.table.load(image);
    this.lastBatch = lastBatch;
    this.bytesSinceCheckpoint = bytesSinceCheckpoint;
    // An image does not say how much of that was plain messages.
    this.writesSinceCheckpoint.bytes = bytesSinceCheckpoint;
  }

  /**
   * The empty table that replaces this one at a compacted batch (R134). That batch has lost its deletions, so a table that went on
   * would keep those streams for ever.
   */
  after(compacted: Batch): CommittedStreams {
    const streams = new CommittedStreams(this.table.sizes, Math.max(this.knownFrom, compacted.endIndex + 1));
    streams.completeAt = Math.max(this.completeAt, compacted.asOf);
    return streams;
  }

  /** Applies the next committed batch, and returns its stream writes. */
  commit(batch: Batch): readonly LoggedWrite[] {
    invariant(batch.type !== 'compacted', 'R134', 'a table was given a compacted batch');
    this.bytesSinceCheckpoint += batch.bytes.length;
    if (batch.type === 'streams') {
      this.bytesSinceImage += batch.bytes.length;
      this.lastBatch = { epoch: batch.epoch, index: batch.endIndex, crc: batch.crc };
    }
    const writes = streamWritesOf(batch);
    if (writes.length > 0) keepWrites(batch, writes);
    this.writesSinceCheckpoint.commit(batch, writes);
    for (const { storedSteps, firstAt } of writes) {
      this.table.apply(storedSteps, firstAt);
      if (storedSteps[0]?.head.kind === 'checkpoint') this.bytesSinceCheckpoint = 0;
    }
    return writes;
  }
}
