/**
 * Copies kept streams to the end of the log before a trim passes their messages (R51). database/decide/streams/streamCopy.ts decides which messages.
 *
 *   find the streams that are due --> read them --> append `copy` parts --> append `copied`, which points to them
 *
 * A part takes effect only with a `copied` operation, so a copy that a leader leaves unfinished does no harm. Small streams share
 * an entry, and one entry is in flight at a time. A copy leaves out truncated messages, and the contents of finished dead letters (R78).
 */

import { type CopyWrite, needsCopy, StreamCopy } from '../../../../database/decide/streams/streamCopy.ts';
import { awaitsOnDead } from '../../../../database/reading/deaths.ts';
import { hasGapBefore, isOutdated, upToGap } from '../../../../database/reading/reading.ts';
import type { StreamChunk } from '../../../../database/schema/chunks.ts';
import { erasedLetter } from '../../../../database/schema/letters.ts';
import type { StreamId, StreamRow } from '../../../../database/schema/rows.ts';
import { copyBytesOf, tightPartBytesOf } from '../../../../database/table/space.ts';
import { type NameRange, rangeBelow } from '../../../../database/table/streams/streamMap.ts';
import type { Lamport } from '../../../../protocol/epoch.ts';
import { all, run, type Task, wait } from '../../../../protocol/task.ts';
import { tell } from '../../../runtime/system.ts';
import type { Core } from '../../core.ts';
import type { OwnWrite, StreamWriter } from '../streams/streamWriter.ts';
import type { AppendTask } from './appendTask.ts';

const maxWritesInEntry = 1_000;
const readsAtOnce = 16;
const erasure: OwnWrite = { head: ({ now }) => ({ kind: 'delete', id: 0, removed: [], time: now }) };

/** The streams that are due. `bytes` counts them whole, so their copies may be much smaller. */
export interface Survey {
  readonly bytes: number;
  readonly largest: StreamId;
}

/** In each method, `start` is the Lamport time at which the log is going to start. It must be committed. */
export class Copier {
  readonly #core: Core;
  readonly #writer: StreamWriter;
  readonly #task: AppendTask;
  /** The names among which the survey has found streams. */
  #names: NameRange | null = null;
  /** Whether a copy has been given up, because its stream changed and was then compacted (R144). */
  #wasOvertaken = false;

  constructor(core: Core, writer: StreamWriter, task: AppendTask) {
    this.#core = core;
    this.#writer = writer;
    this.#task = task;
  }

  /** Call this first, with the latest start that the other methods may get. It stops once it has found over `maxBytes`. */
  *survey(start: Lamport, maxBytes: number): Task<Survey> {
    let bytes = 0;
    let largest = { id: 0, bytes: 0 };
    const everything = rangeBelow('');
    for (const rows of this.#dueIn(this.#core.applier.table.copyOverhead > 0 ? everything : null, start)) {
      for (const row of rows) {
        const own = copyBytesOf(row);
        bytes += own;
        if (own > largest.bytes) largest = { id: row.id, bytes: own };
        this.#names ??= { ...everything, low: row.name };
      }
      if (bytes > maxBytes) break;
      yield* this.#task.pause();
    }
    return { bytes, largest: largest.id };
  }

  /** Returns the size of the tight copies, without writing them. */
  measure(start: Lamport): Task<number> {
    return this.#walk(start, true, () => this.#task.pause());
  }

  /** Tight copies take less space for now, but have more parts. */
  *copy(start: Lamport, isTight: boolean): Task {
    if (!this.#names) return;
    const writer = this.#writer;
    const { erasures } = writer.table;
    // The rows that are read from now on must show those erasures.
    while (this.#core.applier.table.appliedTo < (erasures.at(-1)?.to ?? 0)) yield* this.#task.pause(1);
    // The rest of a stream that was overtaken is still due, so the next walk finds it.
    do {
      this.#wasOvertaken = false;
      yield* this.#walk(start, isTight, (writes) =>
        // These copies may hold messages that have been deleted since they were read, so that erasure must count from here.
        this.#task.append(() => writer.entryOf(writer.table.erasures === erasures ? writes : [...writes, erasure])),
      );
    } while (this.#wasOvertaken);
  }

  /** Passes the writes of each entry to `deliver`, and returns the size of all. */
  *#walk(start: Lamport, isTight: boolean, deliver: (writes: readonly CopyWrite[]) => Task): Task<number> {
    const { log, applier } = this.#core;
    const { streamSizes } = applier;
    const { partBytes } = streamSizes;
    const entry: CopyWrite[] = [];
    let bytes = 0;
    let deliveredBytes = 0;
    for (const rows of this.#dueIn(this.#names, start)) {
      const copies = rows.map((row) => {
        const fillBytes = isTight ? tightPartBytesOf(row, streamSizes) : partBytes;
        return new StreamCopy(row, { start, commit: log.commitLamport, partBytes, fillBytes });
      });
      while (copies.length > 0)
        for (const write of yield* this.#goOnWith(copies)) {
          entry.push(write);
          bytes += write.bytes;
          if (bytes - deliveredBytes < partBytes && entry.length < maxWritesInEntry) continue;
          deliveredBytes = bytes;
          yield* deliver(entry.splice(0));
        }
      yield* this.#task.pause();
    }
    if (entry.length > 0) yield* deliver(entry);
    return bytes;
  }

  /** Yields the streams that are due, a page of the table at a time (R76). */
  *#dueIn(names: NameRange | null, start: Lamport): Iterable<StreamRow[]> {
    const { table, streamSizes } = this.#core.applier;
    for (let range = names; range;) {
      const { streams: found, rest } = table.streams.step(range, streamSizes.sweepRows);
      range = rest;
      yield found.map(({ row }) => row).filter((row) => needsCopy(row, start));
    }
  }

  /** Reads once for each of the first copies, removes those that are done, and returns their new writes. */
  *#goOnWith(copies: StreamCopy[]): Task<CopyWrite[]> {
    const some = copies.splice(0, readsAtOnce);
    const reads = some.filter(({ isDone }) => !isDone).map((copy) => this.#read(copy));
    yield* all(reads, run);
    copies.unshift(...some.filter(({ isDone }) => !isDone));
    return some.flatMap(({ row, writes }) => writes.splice(0).map((write) => this.#unlessReleased(row, write)));
  }

  /**
   * A stream that ceases to be kept loses its copy, whose parts may then be compacted (R145). If it is kept again, it has nothing before
   * the planned start. So it needs no new copy, and must not get one that names those parts.
   */
  #unlessReleased({ id, copy }: StreamRow, write: CopyWrite): CopyWrite {
    if (!copy) return write;
    const head: CopyWrite['head'] = (moment) => {
      const own = write.head(moment);
      return own.kind === 'copied' && !this.#writer.table.get(id)?.copy ? { ...own, id: 0 } : own;
    };
    return { ...write, head };
  }

  *#read(copy: StreamCopy): Task {
    const { scope, log, configuration, applier } = this.#core;
    const range = copy.rangeIn(configuration.startLamport);
    const hasChanged = (): boolean => isOutdated(copy.row, applier.table.get(copy.row.id));
    const chunks = yield* wait<readonly StreamChunk[]>((done) => {
      // Never skip writes that should be in the log. They are missing only while the node stops.
      const reply = (read: readonly StreamChunk[]): void => {
        if (read.length > 0 || range.tail < configuration.startLamport || hasChanged()) done(read);
      };
      tell(scope, 'writer', { type: 'stream.read', range, commit: log.commit, reply });
    });
    this.#wasOvertaken ||= hasGapBefore(chunks[0], copy.offset) && hasChanged();
    copy.take(this.#withoutFinishedLetters(copy.row, upToGap(chunks)));
  }

  #withoutFinishedLetters({ id, name }: StreamRow, chunks: readonly StreamChunk[]): readonly StreamChunk[] {
    const { table } = this.#core.applier;
    const group = table.groups.covering(name).find(({ letters }) => letters.stream === id);
    if (!group) return chunks;
    const mayGo = (count: number): boolean =>
      group.letters.isFinished(count) && !awaitsOnDead(table, group.row.name, count);
    return chunks.map((chunk) => ({
      ...chunk,
      messages: chunk.messages.map((value, i) => (mayGo(chunk.earlier + 1 + i) ? erasedLetter : value)),
    }));
  }
}
