/**
 * The newest messages of all streams, read in log order into a temporary file. That takes a request for each MiB instead of one
 * for each stream, and it gets the messages of short-lived streams before they are deleted.
 *
 * The file is a hash table by name: each record points to the previous one of its slot. It is only a cache, and may lack any message.
 *
 * It reaches back 30 offsets of the log for each listed stream, and also gets the messages that arrive while the backup runs.
 */
import { crc32 } from 'node:zlib';
import type { ListedStream } from '../../client/node.ts';
import type { RawMessage, StreamCalls } from '../shared/streamCalls.ts';
import type { ScratchFile } from './scratchFile.ts';

/** In the file, each entry is followed by its message's value. */
type Entry = [
  previousStart: number,
  previousBytes: number,
  stream: string,
  offset: string,
  valueBytes: number,
  timeMs: number | null,
];

interface Found {
  readonly offset: string;
  readonly timeMs: number | null;
  readonly valueStart: number;
  readonly valueBytes: number;
}

const slots = 2 ** 21;
/** A search gives up after this many entries, which bounds its time and memory. */
const maxSearched = 100_000;
const pageBytes = 1024 * 1024;

export class RecentMessages {
  readonly #file: ScratchFile;
  readonly #calls: StreamCalls;
  /** Where the newest record of each slot is. */
  readonly #starts = new Float64Array(slots);
  readonly #sizes = new Uint32Array(slots);
  #after = '';

  constructor(file: ScratchFile, calls: StreamCalls) {
    this.#file = file;
    this.#calls = calls;
  }

  /** Reads the messages after `after`, until it has passed `upTo` or reached the log's commit. */
  async catchUp(after: string, upTo: string): Promise<void> {
    for await (const { messages, next } of this.#calls.scan(this.#after > after ? this.#after : after)) {
      this.add(messages);
      this.#after = next;
      if (next >= upTo) return;
    }
  }

  /** Takes messages in log order, and ignores those that are not newer than what it has. */
  add(messages: readonly (RawMessage & { readonly stream: string })[]): void {
    const parts: Buffer[] = [];
    let end = this.#file.size;
    for (const { stream, offset, time, value } of messages) {
      if (offset <= this.#after) continue;
      const slot = crc32(stream) % slots;
      const entry = Buffer.from(
        JSON.stringify([this.#starts[slot], this.#sizes[slot], stream, offset, value.length, time?.getTime()]),
      );
      this.#starts[slot] = end;
      this.#sizes[slot] = entry.length;
      this.#after = offset;
      parts.push(entry, value);
      end += entry.length + value.length;
    }
    this.#file.append(Buffer.concat(parts));
  }

  /** The `count` messages between `after` and the listed tail of a stream, in pages, or undefined unless all of them are here. */
  find(row: ListedStream, after: string, count: number): Iterable<RawMessage[]> | undefined {
    if (count > maxSearched) return undefined;
    const slot = crc32(row.stream) % slots;
    const found: Found[] = [];
    let start = this.#starts[slot] ?? 0;
    let bytes = this.#sizes[slot] ?? 0;
    for (let searched = 0; found.length < count; searched++) {
      if (bytes === 0 || searched === maxSearched) return undefined;
      const [previousStart, previousBytes, stream, offset, valueBytes, timeMs]: Entry = JSON.parse(
        `${this.#file.read(start, bytes)}`,
      );
      if (offset <= after) return undefined;
      if (stream === row.stream && offset <= row.tail)
        found.push({ offset, timeMs, valueStart: start + bytes, valueBytes });
      start = previousStart;
      bytes = previousBytes;
    }
    return this.#pagesOf(found.reverse());
  }

  *#pagesOf(found: readonly Found[]): Generator<RawMessage[]> {
    const page: RawMessage[] = [];
    let bytes = 0;
    for (const { offset, timeMs, valueStart, valueBytes } of found) {
      const time = timeMs === null ? undefined : new Date(timeMs);
      page.push({ offset, time, value: this.#file.read(valueStart, valueBytes) });
      bytes += valueBytes;
      if (bytes < pageBytes) continue;
      yield page.splice(0);
      bytes = 0;
    }
    yield page;
  }
}
