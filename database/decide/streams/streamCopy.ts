/**
 * Decides how one kept stream is copied before the log's start moves (R51). The caller does the reading and the writing.
 *
 * A stream's messages lie in the parts of its copy, and after those in the log. Whatever lies before the new start is *due*, and goes
 * into new parts. The other parts stay where they are, so a trim writes about as much as it frees, however long the stream is. A small new
 * part is filled up with the messages that follow it. Otherwise, every trim would add a part to the stream's row.
 *
 * Invariant: the parts in each `copied` operation hold the stream's first messages, in order and without a gap or an overlap.
 */

import type { Lamport } from '../../../protocol/epoch.ts';
import { invariant } from '../../../protocol/logicalLog.ts';
import { hasGapBefore, rangeFor, type StreamRange } from '../../reading/reading.ts';
import { chunksAfter, encodeChunks, lastOffsetOf, type StreamChunk } from '../../schema/chunks.ts';
import type { Operation } from '../../schema/operations.ts';
import type { CopyPart, StreamRow } from '../../schema/rows.ts';
import { bytesOf } from '../../schema/steps.ts';

/** The approximate sizes of a write without its contents, of a chunk without its messages, and of a part in a row. */
const overheadBytes = { write: 40, chunk: 16, part: 10 };
/** A long copy takes effect now and then, so that a crash wastes little space. That may add this share to its size. */
const shareForProgress = 1 / 256;

export interface CopyWrite {
  readonly head: (decisionTime: { readonly at: Lamport }) => Operation;
  readonly messages: readonly Buffer[];
  readonly bytes: number;
}

export interface CopyPlan {
  /** The Lamport time at which the log is going to start, and the one at which the row was committed. */
  readonly start: Lamport;
  readonly commit: Lamport;
  /** No part grows beyond `partBytes`, and none is filled up beyond `fillBytes`. */
  readonly partBytes: number;
  readonly fillBytes: number;
}

/** The stream needs nothing that lies before this time in the log. */
const neededFrom = ({ settings, cut, copy, id, first }: StreamRow): Lamport =>
  Math.max(copy ? copy.upTo + 1 : settings.fork ? id : first, cut.offset + 1);

export const needsCopy = (row: StreamRow, start: Lamport): boolean =>
  row.settings.keep && row.count > row.cut.count && neededFrom(row) < start;

const sizeOf = (chunks: readonly StreamChunk[]): number =>
  chunks.reduce((sum, { messages }) => sum + overheadBytes.chunk + messages.length + bytesOf(messages), 0);

export class StreamCopy {
  readonly row: StreamRow;
  /** The caller takes these out, and appends them in order. */
  readonly writes: CopyWrite[] = [];
  isDone = false;
  readonly #plan: CopyPlan;
  /** The parts of the old copy that are still ahead, last first. */
  readonly #oldParts: CopyPart[];
  readonly #parts: CopyPart[] = [];
  /** The messages up to this offset are in `#parts` or in the draft of the next part. */
  #offset: Lamport;
  #draft: StreamChunk[] = [];
  #draftBytes = 0;
  #unpublishedBytes = 0;
  #upTo: Lamport;

  constructor(row: StreamRow, plan: CopyPlan) {
    this.row = row;
    this.#plan = plan;
    this.#oldParts = row.copy?.parts.toReversed() ?? [];
    this.#offset = row.cut.offset;
    this.#upTo = plan.commit;
    this.#advance();
  }

  /** The messages up to this offset need not be read. */
  get offset(): Lamport {
    return this.#offset;
  }

  /** What to read next, unless the copy is done. */
  rangeIn(logStart: Lamport): StreamRange {
    return rangeFor(this.row, this.#offset, logStart, this.#plan.partBytes);
  }

  take(read: readonly StreamChunk[]): void {
    // Only a rescue can lose live messages of a kept stream (R42). Such a stream cannot be copied, and must not block trims.
    // If compaction has removed dead ones (R144), the caller begins a new copy.
    this.isDone = hasGapBefore(read[0], this.#offset);
    if (this.isDone) return;
    const chunks = chunksAfter(read, this.#offset);
    const part = this.#oldParts.pop();
    if (part && !this.#add(chunks, part.at)) this.#leave(part);
    const left = part ? undefined : chunks.find((chunk) => !this.#add([chunk], chunk.at));
    if (!left) return this.#advance();
    this.#upTo = Math.min(this.#upTo, left.at - 1);
    this.#finish();
  }

  /** Skips the parts that are not worth reading. */
  #advance(): void {
    const { start, fillBytes } = this.#plan;
    const isFilling = this.#draftBytes > 0 && this.#draftBytes < fillBytes / 2;
    while (!isFilling && (this.#oldParts.at(-1)?.at ?? 0) >= start) this.#leave(this.#oldParts.pop() as CopyPart);
    if (this.#offset >= this.row.tail) this.#finish();
  }

  /** Adds messages that lie at this time in the log. Returns false if they are neither due nor fit to fill the draft up. */
  #add(chunks: readonly StreamChunk[], at: Lamport): boolean {
    const { start, partBytes, fillBytes } = this.#plan;
    const bytes = sizeOf(chunks);
    if (at >= start && (this.#draftBytes === 0 || this.#draftBytes + bytes > fillBytes)) return false;
    if (this.#draftBytes + bytes > partBytes) {
      this.#closeDraft();
      this.#publishProgress();
    }
    for (const chunk of chunks) this.#draft.push(chunk);
    this.#draftBytes += bytes;
    this.#offset = lastOffsetOf(chunks.at(-1) as StreamChunk);
    return true;
  }

  #leave(part: CopyPart): void {
    this.#closeDraft();
    this.#parts.push(part);
    this.#offset = part.last;
    this.#upTo = Math.min(this.#upTo, part.at - 1);
  }

  #closeDraft(): void {
    if (this.#draft.length === 0) return;
    const part = { at: 0, last: this.#offset };
    const contents = encodeChunks(this.#draft);
    const head: CopyWrite['head'] = ({ at }) => {
      part.at = at;
      return { kind: 'copy' };
    };
    this.#parts.push(part);
    this.writes.push({ head, messages: [contents], bytes: overheadBytes.write + contents.length });
    this.#unpublishedBytes += contents.length;
    this.#draft = [];
    this.#draftBytes = 0;
  }

  /** The stream stays due, but the next attempt skips the new parts. */
  #publishProgress(): void {
    const rowBytes = overheadBytes.write + overheadBytes.part * (this.#parts.length + this.#oldParts.length);
    if (rowBytes > shareForProgress * this.#unpublishedBytes) return;
    const later = this.row.copy?.parts.filter(({ last }) => last > this.#offset) ?? [];
    this.#publish(neededFrom(this.row) - 1, [...this.#parts, ...later]);
  }
  #finish(): void {
    this.#closeDraft();
    this.#publish(this.#upTo, this.#parts);
    this.isDone = true;
  }
  #publish(upTo: Lamport, parts: readonly CopyPart[]): void {
    let previous = 0;
    for (const { last } of parts) {
      invariant(last > previous, 'R51', 'the parts of a copy do not hold its messages in order');
      previous = last;
    }
    const bytes = overheadBytes.write + overheadBytes.part * parts.length;
    this.writes.push({ head: () => ({ kind: 'copied', id: this.row.id, copy: { upTo, parts } }), messages: [], bytes });
    this.#unpublishedBytes = 0;
  }
}
