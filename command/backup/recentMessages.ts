/**
 * The newest messages of all streams, read in log order into a temporary file. That takes a request for each MiB instead of one
 * for each stream, and it gets the messages of short-lived streams before they are deleted.
 *
 * The file is a hash table by name: each record points to the previous one of its slot. It is only a cache, and may lack any message.
 */
import { crc32 } from 'node:zlib';
import type { ListedStream } from '../../client/node.ts';
import type { RawMessage, StreamCalls } from '../shared/streamCalls.ts';
import type { ScratchFile } from './scratchFile.ts';

type Entry = [
  previousStart: number,
  previousBytes: number,
  stream: string,
  offset: string,
  base64: string,
  timeMs: number | null,
];

const slots = 2 ** 21;
/** A search gives up after this much of the file, which bounds its time and memory. */
const maxSearchBytes = 1024 * 1024;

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

  /** Reads up to the log's commit, but nothing at or before `after`. */
  async catchUp(after: string): Promise<void> {
    for await (const { messages, next } of this.#calls.scan(this.#after > after ? this.#after : after)) {
      let [text, end] = ['', this.#file.size];
      for (const { stream, offset, time, value } of messages) {
        const slot = crc32(stream) % slots;
        const record = JSON.stringify([
          this.#starts[slot],
          this.#sizes[slot],
          stream,
          offset,
          value.toString('base64'),
          time?.getTime(),
        ]);
        const bytes = Buffer.byteLength(record);
        [this.#starts[slot], this.#sizes[slot], end, text] = [end, bytes, end + bytes, text + record];
      }
      this.#file.append(text);
      this.#after = next;
    }
  }

  /** The `count` messages between `after` and the listed tail of a stream, or undefined unless all of them are here. */
  find(row: ListedStream, after: string, count: number): RawMessage[] | undefined {
    const [slot, found] = [crc32(row.stream) % slots, [] as RawMessage[]];
    let [start, bytes] = [this.#starts[slot] ?? 0, this.#sizes[slot] ?? 0];
    for (let searched = bytes; found.length < count; searched += bytes) {
      if (bytes === 0 || searched > maxSearchBytes) return undefined;
      const [previousStart, previousBytes, stream, offset, base64, timeMs]: Entry = JSON.parse(
        `${this.#file.read(start, bytes)}`,
      );
      if (offset <= after) return undefined;
      if (stream === row.stream && offset <= row.tail)
        found.push({
          offset,
          time: timeMs === null ? undefined : new Date(timeMs),
          value: Buffer.from(base64, 'base64'),
        });
      [start, bytes] = [previousStart, previousBytes];
    }
    return found.reverse();
  }
}
