/**
 * What is left of a log whose files may be damaged anywhere. Recovery stops at the first damage. An outline takes every frame that
 * is valid by itself, and so knows which entries have survived, and where they are. Pure.
 *
 * A lost frame may have replaced earlier ones. So of the entries before a hole, it keeps only those that were committed, or that
 * have the epoch of the entry which the next frame follows. One leader wrote all of those. For the same reason, a frame's
 * commit index counts only if an unbroken checksum chain leads to it from the last batch that was taken.
 */
import { type Epoch, type Index, type Lamport, type Position, start } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { FrameHeader } from '../../../protocol/formats/record.ts';
import type { Configuration } from '../../../protocol/membership/configuration.ts';

export interface SegmentFile {
  readonly name: string;
  readonly segment: number;
}

export type Frame = FrameHeader & { readonly offset: number };

/** The entries from `firstIndex` to `endIndex` have one epoch, and are in the frames between two offsets of a file. */
export interface Span {
  readonly file: SegmentFile;
  readonly from: number;
  to: number;
  readonly epoch: Epoch;
  readonly firstIndex: Index;
  endIndex: Index;
}

interface ConfigurationEntry {
  readonly index: Index;
  readonly configuration: Configuration;
  /** Whether all entries since the first part of its checkpoint are there, and none of them is compacted. */
  readonly hasCheckpoint: boolean;
}

export class Outline {
  readonly spans: Span[] = [];
  /** A record says that the entries up to this index were trimmed. */
  droppedTo: Index = 0;
  /** The highest `asOf`, id and Lamport time in any frame or header. */
  asOf: Index = 0;
  nextId = 1;
  lamport: Lamport = 0;
  commit: Index = 0;
  readonly #configurations: ConfigurationEntry[] = [];
  /** The first index after the last hole and the last compacted batch. */
  #intactFrom: Index = 1;
  /** The first index of each compacted batch. */
  readonly #compacted: Index[] = [];
  /** The span that the next frame may extend. */
  #open: Span | null = null;
  /** The checksum of the latest frame, or null if a frame has been lost since the last batch that was taken. */
  #chain: number | null = null;

  get last(): Position {
    const span = this.spans.at(-1);
    return span ? { epoch: span.epoch, index: span.endIndex } : start;
  }
  get configuration(): Configuration | undefined {
    return this.#configurations.at(-1)?.configuration;
  }
  /** The first entry that the log should have. */
  get firstIndex(): Index {
    return Math.max(this.droppedTo + 1, this.configuration?.start.index ?? 1);
  }
  /** The first entry of the newest checkpoint that is complete, or 0 if none is. */
  get checkpoint(): Index {
    return this.#configurations.findLast(({ hasCheckpoint }) => hasCheckpoint)?.configuration.tableFrom ?? 0;
  }
  /** How far a table gets from that checkpoint: to the first entry that is missing or compacted. It is 0 without a checkpoint. */
  get tableEnd(): Index {
    const { checkpoint } = this;
    if (checkpoint === 0) return 0;
    const hole = this.holes.find(({ to }) => to >= checkpoint)?.from ?? this.last.index + 1;
    return Math.min(hole, this.#compacted.find((index) => index >= checkpoint) ?? hole) - 1;
  }
  /** The ranges of entries that are missing before the last one. */
  get holes(): readonly { readonly from: Index; readonly to: Index }[] {
    const { spans, firstIndex } = this;
    return spans
      .map((span, i) => ({ from: Math.max(firstIndex, (spans[i - 1]?.endIndex ?? 0) + 1), to: span.firstIndex - 1 }))
      .filter(({ from, to }) => from <= to);
  }
  /** A file that is missing before the horizon may have been the only compacted one. */
  get isCompacted(): boolean {
    if (this.asOf > 0) return true;
    const horizon = this.checkpoint > 0 ? (this.configuration?.horizon ?? 0) : 0;
    return this.holes.some(({ from, to }) => {
      const at = this.spans.findIndex(({ firstIndex }) => firstIndex === to + 1);
      return from < horizon && (this.spans[at] as Span).file.segment > (this.spans[at - 1]?.file.segment ?? 0) + 1;
    });
  }
  /** Whether a node that commits this whole log has its table, and all messages that the table names (R135). */
  get isComplete(): boolean {
    return this.holes.length === 0 && this.checkpoint >= this.#intactFrom && this.asOf <= this.last.index;
  }

  /** Takes the valid frames in the order of the files. */
  add(file: SegmentFile, frame: Frame, batch: Batch | null): void {
    if (frame.begins) this.droppedTo = Math.max(this.droppedTo, frame.previous.index);
    this.#chain = frame.previousCrc === this.#chain ? frame.crc : null;
    if (batch) this.#addBatch(file, frame, batch);
    if (this.#chain === null) return;
    const commit = Math.max(frame.commit, batch?.type === 'compacted' ? batch.endIndex : 0);
    this.commit = Math.max(this.commit, Math.min(commit, this.last.index));
  }

  #addBatch(file: SegmentFile, frame: Frame, batch: Batch): void {
    const { type, epoch, baseIndex, endIndex, configuration } = batch;
    this.nextId = Math.max(this.nextId, batch.nextId);
    this.lamport = Math.max(this.lamport, batch.endLamport);
    // Files overlap if one of them was set aside, or left over from a merge. Only a compacted batch can be taken in part.
    if ((type === 'compacted' ? endIndex : baseIndex) <= this.commit) {
      this.#open = null;
      return;
    }
    this.#cutAfter(Math.max(this.commit, this.#agreementWith(frame.previous)));
    this.#chain = frame.crc;
    const firstIndex = Math.max(baseIndex, this.commit + 1);
    const follows = firstIndex === this.last.index + 1;
    const to = frame.offset + frame.bytes;
    if (follows && this.#open?.file === file && this.#open.epoch === epoch) Object.assign(this.#open, { to, endIndex });
    else {
      this.#open = { file, from: frame.offset, to, epoch, firstIndex, endIndex };
      this.spans.push(this.#open);
    }
    if (!follows) this.#intactFrom = firstIndex;
    if (type === 'compacted') {
      this.#compacted.push(firstIndex);
      this.#intactFrom = endIndex + 1;
      this.asOf = Math.max(this.asOf, batch.asOf);
    }
    if (!configuration) return;
    const hasCheckpoint = configuration.tableFrom >= this.#intactFrom;
    this.#configurations.push({ index: baseIndex, configuration, hasCheckpoint });
  }

  /** The last index up to which this log is known to equal one that has this entry. */
  #agreementWith({ epoch, index }: Position): Index {
    const span = this.spans.findLast((each) => each.epoch === epoch && each.firstIndex <= index);
    return Math.min(index, span?.endIndex ?? 0);
  }

  #cutAfter(index: Index): void {
    if (index >= this.last.index) return;
    this.#open = null;
    while ((this.spans.at(-1)?.firstIndex ?? 0) > index) this.spans.pop();
    const span = this.spans.at(-1);
    if (span) span.endIndex = Math.min(span.endIndex, index);
    while ((this.#configurations.at(-1)?.index ?? 0) > index) this.#configurations.pop();
  }
}
