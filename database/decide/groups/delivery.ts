/**
 * What a node does with a lease once it is committed: deliver its messages, give up on the first one (R56), or report that
 * retention has removed some (R57). The node calls `nextRange` and `take` in turn until there is an outcome.
 */
import type { Lamport } from '../../../protocol/epoch.ts';
import { rangeFor, type StreamRange } from '../../reading/reading.ts';
import type { StreamChunk } from '../../schema/chunks.ts';
import type { GroupSettings, Point, Position } from '../../schema/groupRows.ts';
import type { StreamRow } from '../../schema/rows.ts';
import { hasUsedAllTries } from '../../table/groups/failures.ts';
import type { StreamMap } from '../../table/streams/streamMap.ts';

/** `count` includes the message itself. */
export interface LeasedMessage extends Point {
  readonly value: Buffer;
  readonly time: number;
  readonly due?: number | undefined;
}

export type Outcome =
  | { readonly kind: 'deliver'; readonly messages: readonly LeasedMessage[] }
  | { readonly kind: 'dead'; readonly message: LeasedMessage }
  /** The messages after the position, up to this point, have been trimmed or truncated. */
  | { readonly kind: 'lost'; readonly upTo: Point }
  /** The messages should exist, but this node cannot read them. */
  | { readonly kind: 'unreadable' };

/** The stream and the log's start, as committed at this node. */
export interface StreamNow {
  readonly row: StreamRow;
  readonly start: Lamport;
}

const maxLeaseBytes = 1024 * 1024;
/** A claim gets no more leases than probably fit into this size, but at least one. */
export const claimBytes = 1024 * 1024;
/** An estimate of what a message takes besides its value, on the disk and in an answer. */
const overheadBytes = 160;

export const expectedBytesOf = (row: StreamRow, messages: number): number =>
  Math.min(maxLeaseBytes, messages * (Math.ceil(row.bytes / (row.count - row.cut.count || 1)) + overheadBytes));

/** The same for the lease on a position. */
export function expectedBytesIn(streams: StreamMap, { stream, lease }: Position): number {
  const job = streams.plainJob(stream);
  if (job && !job.keep) return Math.min(maxLeaseBytes, job.bytes + overheadBytes);
  return expectedBytesOf(streams.get(stream)?.row as StreamRow, lease?.size ?? 0);
}

export class Delivery {
  readonly #settings: GroupSettings;
  readonly #position: Position;
  readonly #size: number;
  readonly #messages: LeasedMessage[] = [];
  #bytes = 0;

  constructor(settings: GroupSettings, position: Position) {
    this.#settings = settings;
    const { letter } = position;
    // For a replayed letter, the stream to read is `dead/GROUP`.
    this.#position = letter ? { ...position, offset: letter.offset - 1, count: letter.count - 1 } : position;
    this.#size = position.lease?.size ?? 0;
  }

  get #point(): Point {
    return this.#messages.at(-1) ?? this.#position;
  }

  /** What to read next. A group reads only a fork's own messages. The range is empty if all of them have been trimmed. */
  nextRange({ row, start }: StreamNow): StreamRange {
    return rangeFor(row, this.#point.offset, start, expectedBytesOf(row, this.#size - this.#messages.length));
  }

  /** Takes the chunks of the range for `asked`. Returns null if there is more to read. */
  take(chunks: readonly StreamChunk[], asked: StreamNow): Outcome | null {
    const before = this.#messages.length;
    if (before === 0 && asked.row.cut.count > this.#position.count) return { kind: 'lost', upTo: asked.row.cut };
    const isComplete = this.#add(chunks, asked.row);
    if (this.#messages.length === 0) return this.#missing(chunks, asked);
    if (!isComplete && this.#messages.length > before) return null;
    const [message] = this.#messages as [LeasedMessage];
    return hasUsedAllTries(this.#settings, this.#position)
      ? { kind: 'dead', message }
      : { kind: 'deliver', messages: this.#messages };
  }

  /** Adds messages for as long as each follows the previous one. Returns whether the lease is full. */
  #add(chunks: readonly StreamChunk[], { name }: StreamRow): boolean {
    for (const { at, earlier, messages, time, due } of chunks) {
      if (earlier > this.#point.count) break;
      for (let i = this.#point.count - earlier; i < messages.length; i++) {
        const value = messages[i] as Buffer;
        this.#bytes += value.length + name.length + overheadBytes;
        if (this.#bytes > maxLeaseBytes && this.#messages.length > 0) return true;
        this.#messages.push({ offset: at + 1 + i, count: earlier + 1 + i, value, time, due });
        if (this.#messages.length === this.#size) return true;
      }
    }
    return false;
  }

  /** Loss is judged by the committed start, and never by which files this node happens to have (R50). */
  #missing(chunks: readonly StreamChunk[], { row, start }: StreamNow): Outcome {
    const first = chunks.find(({ earlier }) => earlier > this.#position.count);
    const upTo = first ? { offset: first.previous, count: first.earlier } : { offset: row.tail, count: row.count };
    // A kept stream has its trimmed messages in a copy, unless a rescue has lost them (R42).
    const isCopied = row.copy?.parts.some(({ last }) => last > this.#position.offset);
    return upTo.offset < start && !isCopied ? { kind: 'lost', upTo } : { kind: 'unreadable' };
  }
}
