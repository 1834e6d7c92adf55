/**
 * Copies kept streams to the end of the log before a trim passes their messages (R51).
 *
 *   survey the table --> read a stream, from its old copy and then from the log --> append `copy` parts --> append `copied`, which points to them
 *
 * A copy takes effect only with its `copied` operation, so one that a leader leaves unfinished does no harm. Small streams share
 * an entry, and one entry is in flight at a time. A copy leaves out truncated messages, and the contents of finished dead letters (R78).
 */
import type { Index, Lamport } from '../../protocol/epoch.ts';
import { chunksAfter, encodeChunks, lastOffsetOf, type StreamChunk } from '../../protocol/streams/chunks.ts';
import { hasGapBefore, rangeFor } from '../../protocol/streams/reading.ts';
import type { CopyPart, StreamRow } from '../../protocol/streams/rows.ts';
import { bytesOf } from '../../protocol/streams/steps.ts';
import { type NameRange, rangeBelow } from '../../protocol/streams/streamMap.ts';
import { tell } from '../../runtime/system.ts';
import type { Core } from '../core.ts';
import type { InternalEntry } from './internalEntry.ts';
import type { OwnWrite, StreamWriter } from './streamWriter.ts';

const maxWritesInEntry = 1_000;
const erasedLetter = Buffer.from('{"erased":true}');

/** A copy holds everything up to its `upTo`. Later messages may lie before the copy itself, so the start must not pass them. */
const needsCopy = ({ settings, count, cut, copy, id, first }: StreamRow, start: Lamport): boolean =>
  settings.keep &&
  count > cut.count &&
  Math.max(copy ? copy.upTo + 1 : settings.fork ? id : first, cut.offset + 1) < start;

export class Copier {
  readonly #core: Core;
  readonly #writer: StreamWriter;
  readonly #start: Lamport;
  readonly #erasures: unknown;
  /** What the survey and the copying have yet to look at. */
  #unsurveyed: NameRange | null;
  #uncopied: NameRange | null = null;
  /** The next streams to copy, as they were committed at `#upTo`. The last one is being read. */
  #rows: StreamRow[] = [];
  #upTo: Lamport = 0;
  /** How much is still to be copied, and the largest of those streams, as far as the survey has come. */
  dueBytes = 0;
  largest: StreamRow | undefined;
  #offset: Lamport = 0;
  #parts: CopyPart[] = [];
  #writes: OwnWrite[] = [];
  #bytes = 0;
  #isWaiting = false;
  /** Nothing happens until this entry is committed. At first it is the log's end, because a stream may just have become a kept one. */
  #awaited: Index;

  /** `start` is the Lamport time at which the log is going to start. It must be committed. */
  constructor(core: Core, writer: StreamWriter, start: Lamport) {
    this.#core = core;
    this.#writer = writer;
    this.#start = start;
    this.#awaited = core.log.last.index;
    const table = core.configuration.tableFrom > 0 ? writer.table : undefined;
    this.#erasures = table?.erasures;
    this.#unsurveyed = table?.keptBytes ? rangeBelow('') : null;
  }

  get isSurveyed(): boolean {
    return this.#unsurveyed === null;
  }
  /** Whether all copies have been appended. */
  get isDone(): boolean {
    return this.isSurveyed && !this.#uncopied && this.#rows.length === 0 && this.#writes.length === 0;
  }

  /** Returns the next entry, which must be appended at once, or null while waiting for the disk, a commit or the next step. */
  next(): InternalEntry | null {
    const { log, streamSizes } = this.#core;
    if (this.#isWaiting || this.#awaited > log.commit) return null;
    if (this.#unsurveyed) return this.#survey(this.#unsurveyed);
    const row = this.#rows.at(-1);
    if (this.#bytes < streamSizes.partBytes && this.#writes.length < maxWritesInEntry) {
      if (row) return this.#read(row);
      if (this.#uncopied) return this.#collect(this.#uncopied);
    }
    // These copies may hold messages that have been deleted since they were read, so that erasure must count from here.
    if (this.#writer.table.erasures !== this.#erasures)
      this.#writes.push({ head: ({ now }) => ({ kind: 'delete', id: 0, removed: [], time: now }) });
    const entry = this.#writer.entryOf(this.#writes);
    this.#writes = [];
    this.#bytes = 0;
    this.#awaited = log.last.index + 1;
    return entry;
  }

  #survey(range: NameRange): null {
    const { rows, rest } = this.#step(range);
    this.#unsurveyed = rest;
    for (const row of rows) {
      this.dueBytes += row.bytes;
      this.#uncopied ??= { ...range, low: row.name };
      if (row.bytes > (this.largest?.bytes ?? 0)) this.largest = row;
    }
    return null;
  }
  #collect(range: NameRange): null {
    const { rows, rest } = this.#step(range);
    [this.#rows, this.#uncopied, this.#upTo] = [rows.reverse(), rest, this.#core.log.commitLamport];
    return null;
  }
  /** Finds the streams that are due among the next ones, and then gives peers and clients a turn (R76). */
  #step(range: NameRange): { readonly rows: StreamRow[]; readonly rest: NameRange | null } {
    const { clock, streams, streamSizes } = this.#core;
    this.#isWaiting = true;
    clock.setTimeout(this.#resume, 0);
    const { streams: found, rest } = streams.table.streams.step(range, streamSizes.sweepRows);
    return { rows: found.map(({ row }) => row).filter((row) => needsCopy(row, this.#start)), rest };
  }
  readonly #resume = (): void => {
    this.#isWaiting = false;
    tell(this.#core.scope, 'pipeline', { type: 'writes.due' });
  };

  #read(row: StreamRow): null {
    const { scope, log, configuration, streamSizes } = this.#core;
    this.#isWaiting = true;
    const after = Math.max(this.#offset, row.cut.offset);
    const range = rangeFor(row, after, configuration.startLamport, streamSizes.partBytes);
    const reply = (chunks: readonly StreamChunk[]): void => {
      if (chunks.length === 0 && range.tail >= configuration.startLamport) return; // Never skip writes that should be in the log.
      // Only a rescue can lose messages of a kept stream (R42). Such a stream cannot be copied, and must not block trims.
      if (hasGapBefore(chunks[0], after)) this.#nextRow();
      else this.#take(row, chunksAfter(chunks, after));
      this.#resume();
    };
    tell(scope, 'writer', { type: 'stream.read', range, commit: log.commit, reply });
    return null;
  }

  #take({ id, name, tail }: StreamRow, chunks: readonly StreamChunk[]): void {
    const groups = this.#core.streams.table.groups.covering(name);
    const letters = groups.find((group) => group.letters.stream === id)?.letters;
    const erased = (chunk: StreamChunk): StreamChunk => ({
      ...chunk,
      messages: chunk.messages.map((value, i) => (letters?.isFinished(chunk.earlier + 1 + i) ? erasedLetter : value)),
    });
    const [parts, upTo, bytes] = [this.#parts, this.#upTo, encodeChunks(letters ? chunks.map(erased) : chunks)];
    const last = lastOffsetOf(chunks.at(-1) as StreamChunk);
    const part: OwnWrite['head'] = ({ at }) => {
      parts.push({ at, last });
      return { kind: 'copy' };
    };
    this.#writes.push({ head: part, messages: [bytes] });
    this.#bytes += bytes.length;
    for (const { messages } of chunks) this.dueBytes -= bytesOf(messages);
    this.#offset = last;
    if (last < tail) return;
    this.#writes.push({ head: () => ({ kind: 'copied', id, copy: { upTo, parts } }), messages: [] });
    this.#nextRow();
  }
  #nextRow(): void {
    this.#rows.pop();
    this.#offset = 0;
    this.#parts = [];
  }
}
