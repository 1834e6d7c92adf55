/**
 * Copies kept streams to the end of the log before a trim passes their messages (R51).
 *
 *   read a stream, from its old copy and then from the log --> append `copy` parts --> append `copied`, which points to them
 *
 * A copy takes effect only with its `copied` operation, so one that a leader leaves unfinished does no harm. Small streams share
 * an entry, and one entry is in flight at a time.
 */
import type { Index, Lamport } from '../../protocol/epoch.ts';
import { encodeChunks, lastOffsetOf, type StreamChunk } from '../../protocol/streams/chunks.ts';
import { hasGapBefore, rangeFor } from '../../protocol/streams/reading.ts';
import type { CopyPart, StreamRow } from '../../protocol/streams/rows.ts';
import { bytesOf } from '../../protocol/streams/steps.ts';
import { tell } from '../../runtime/system.ts';
import type { Core } from '../core.ts';
import type { InternalEntry } from './internalEntry.ts';
import type { OwnWrite, StreamWriter } from './streamWriter.ts';

const maxWritesInEntry = 1_000;

/** A copy holds everything up to its `upTo`. Later messages may lie before the copy itself, so the start must not pass them. */
const needsCopy = ({ settings, count, copy, id, first }: StreamRow, start: Lamport): boolean =>
  settings.keep && count > 0 && (copy ? copy.upTo + 1 : settings.fork ? id : first) < start;

export class Copier {
  readonly #core: Core;
  readonly #writer: StreamWriter;
  /** The streams that are still to be copied, as they were committed at `#upTo`. The last one is being read. */
  readonly #rows: StreamRow[];
  readonly #upTo: Lamport;
  /** The size of all kept streams. */
  readonly keptBytes: number;
  /** How much of them is still to be copied. */
  dueBytes: number;
  #offset: Lamport = 0;
  #parts: CopyPart[] = [];
  #writes: OwnWrite[] = [];
  #bytes = 0;
  #isReading = false;
  #appendedAt: Index = 0;

  /** `start` is the Lamport time at which the log is going to start. It must be committed. */
  constructor(core: Core, writer: StreamWriter, start: Lamport) {
    this.#core = core;
    this.#writer = writer;
    this.#upTo = core.log.commitLamport;
    const kept = [...core.streams.table.rows].filter(({ settings }) => settings.keep);
    this.keptBytes = kept.reduce((sum, { bytes }) => sum + bytes, 0);
    this.#rows = kept.filter((row) => needsCopy(row, start));
    this.dueBytes = this.#rows.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Whether all copies have been appended. */
  get isDone(): boolean {
    return this.#rows.length === 0 && this.#writes.length === 0;
  }

  /** The largest stream that is still to be read, if any. */
  get largest(): StreamRow | undefined {
    return this.#rows.reduce((best, row) => (best && best.bytes >= row.bytes ? best : row), this.#rows[0]);
  }

  /** Returns the next entry, which must be appended at once, or null while waiting for the disk or for a commit. */
  next(): InternalEntry | null {
    const { log, streamSizes } = this.#core;
    if (this.#isReading || this.#appendedAt > log.commit) return null;
    const row = this.#rows.at(-1);
    if (row && this.#bytes < streamSizes.partBytes && this.#writes.length < maxWritesInEntry) return this.#read(row);
    const entry = this.#writer.entryOf(this.#writes);
    this.#writes = [];
    this.#bytes = 0;
    this.#appendedAt = log.last.index + 1;
    return entry;
  }

  #read(row: StreamRow): null {
    const { scope, log, configuration, streamSizes } = this.#core;
    this.#isReading = true;
    const range = rangeFor(row, this.#offset, configuration.startLamport, streamSizes.partBytes);
    const reply = (chunks: readonly StreamChunk[]): void => {
      if (chunks.length === 0 && range.tail >= configuration.startLamport) return; // Never skip writes that should be in the log.
      // Only a rescue can lose messages of a kept stream (R42). Such a stream cannot be copied, and must not block trims.
      if (hasGapBefore(chunks[0], this.#offset)) this.#nextRow();
      else this.#take(row, chunks);
      this.#isReading = false;
      tell(scope, 'pipeline', { type: 'writes.due' });
    };
    tell(scope, 'writer', { type: 'stream.read', range, commit: log.commit, reply });
    return null;
  }

  #take({ id, tail }: StreamRow, chunks: readonly StreamChunk[]): void {
    const [parts, bytes] = [this.#parts, encodeChunks(chunks)];
    const last = lastOffsetOf(chunks.at(-1) as StreamChunk);
    const part = (at: Lamport) => {
      parts.push({ at, last });
      return { kind: 'copy' } as const;
    };
    this.#writes.push({ head: part, messages: [bytes] });
    this.#bytes += bytes.length;
    for (const { messages } of chunks) this.dueBytes -= bytesOf(messages);
    this.#offset = last;
    if (last < tail) return;
    this.#writes.push({ head: () => ({ kind: 'copied', id, copy: { upTo: this.#upTo, parts } }), messages: [] });
    this.#nextRow();
  }
  #nextRow(): void {
    this.#rows.pop();
    this.#offset = 0;
    this.#parts = [];
  }
}
