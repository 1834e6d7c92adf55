/**
 * Reads one stream from the archive (R66). Each chunk's stream index says where the stream's writes lie in it, and which message
 * of the stream came last before it. Those previous tails form a chain that leads backwards through the chunks with the stream.
 */
import { indexBoundsOf } from '../../database/reading/archiveObject.ts';
import { chunksIn, endOf, groupsOf } from '../../database/reading/entries.ts';
import type { StreamRange } from '../../database/reading/reading.ts';
import {
  type Block,
  countOf,
  decodeBlock,
  decodeDirectory,
  directoryEndOf,
  type Entry,
  entryAt,
  findInBlock,
  positionAfter,
  type StreamEntries,
} from '../../database/reading/segmentIndex.ts';
import type { StreamChunk } from '../../database/schema/chunks.ts';
import type { StreamId } from '../../database/schema/rows.ts';
import type { ArchiveState } from '../../protocol/archive/state.ts';
import type { Lamport } from '../../protocol/epoch.ts';
import { corrupt } from './bucket.ts';
import type { Chunk, ChunkReader } from './chunkReader.ts';
import { ArchiveError, type Task, type Tasks } from './tasks.ts';

/** This is enough for the directory of any index. */
const firstReadBytes = 16 * 1024;
/** A request to an object store takes as long as downloading a few hundred kilobytes. */
const grouping = { maxGapBytes: 256 * 1024, maxReadBytes: 4 * 1024 * 1024 };

interface Found {
  readonly chunk: Chunk;
  readonly entries: StreamEntries;
}

export class StreamReader {
  readonly #chunks: ChunkReader;
  readonly #tasks: Tasks;

  constructor(chunks: ChunkReader, tasks: Tasks) {
    this.#chunks = chunks;
    this.#tasks = tasks;
  }

  /** `range.tail` must be the offset of an archived message. The result comes from one chunk, and is empty if none is left. */
  *read(archive: ArchiveState, range: StreamRange): Task<readonly StreamChunk[]> {
    const { id, tail, backFrom, maxBytes } = range;
    const after = Math.max(range.after, archive.start.lamport - 1);
    if (tail <= after) return [];
    const from = backFrom ? Math.max(after, Math.min(backFrom.last, tail) - 1) : after;
    const { chunk, entries } = yield* this.#firstAfter(archive, id, from, tail);
    const first = positionAfter(entries, from);
    const picked: Entry[] = [];
    const end = Math.min(countOf(entries), positionAfter(entries, Math.min(tail, lastTimeIn(chunk))));
    const begin = positionAfter(entries, after);
    for (let [i, bytes] = [first, 0]; i >= begin && i < end && bytes < maxBytes; i += backFrom ? -1 : 1) {
      const entry = entryAt(entries, i, 0);
      picked.push(entry);
      // Going backwards, the first entry does not count, because all its messages may be too new.
      if (!backFrom || i < first) bytes += entry.bytes;
      if (backFrom && picked.length > backFrom.count) break;
    }
    return yield* this.#download(chunk, backFrom ? picked.reverse() : picked);
  }

  /**
   * Finds the chunk with the stream's first message after `after`. A busy stream is soon found by trying the chunks that follow,
   * and a quiet one by following the chain from its tail. We cannot tell which it is, so we take one step of each in turn.
   */
  *#firstAfter(archive: ArchiveState, id: StreamId, after: Lamport, tail: Lamport): Task<Found> {
    let next = Math.max(after + 1, id);
    for (let last = tail; ;) {
      const chunk = yield* this.#chunks.find(archive, 'lamport', next);
      const entries = yield* this.#entries(chunk, id);
      const position = entries ? positionAfter(entries, after) : 0;
      if (entries && position < positionAfter(entries, lastTimeIn(chunk))) return { chunk, entries };
      if (lastTimeIn(chunk) >= last)
        throw new ArchiveError('corrupt', `the chunk ${chunk.name} lacks the message at offset ${last}`);
      next = lastTimeIn(chunk) + 1;
      const { cache, catalog } = this.#chunks;
      for (let isKnown = true; isKnown && next < last;) {
        const key = `stream ${id} before ${last} in ${catalog.generation}`;
        isKnown = cache.has(key);
        const from = last;
        const link = yield* cache.get(
          key,
          () => this.#link(archive, id, from),
          () => 0,
        );
        if (link.previous > after) last = link.previous;
        else next = last;
      }
    }
  }
  /** The stream's last message before the chunk that holds its message at `offset`. */
  *#link(archive: ArchiveState, id: StreamId, offset: Lamport): Task<{ readonly previous: Lamport }> {
    const chunk = yield* this.#chunks.find(archive, 'lamport', offset);
    const previous = (yield* this.#entries(chunk, id))?.previous ?? 0;
    if (previous < offset) return { previous };
    throw new ArchiveError('corrupt', `the stream index of ${chunk.name} leads in a circle at offset ${offset}`);
  }

  *#entries(chunk: Chunk, id: StreamId): Task<StreamEntries | undefined> {
    if (chunk.head.indexBytes === 0) return undefined;
    const bytesOf = (entries: StreamEntries | undefined): number => 8 * (entries?.numbers.length ?? 0);
    return yield* this.#chunks.cache.get(`${chunk.name} stream ${id}`, () => this.#lookUp(chunk, id), bytesOf);
  }
  *#lookUp(chunk: Chunk, id: StreamId): Task<StreamEntries | undefined> {
    const { bucket, cache } = this.#chunks;
    const blocks = yield* cache.get(
      `${chunk.name} directory`,
      () => this.#directory(chunk),
      ({ length }) => 100 * length,
    );
    const block = blocks.findLast(({ firstId }) => firstId <= id);
    if (!block) return undefined;
    const bytes = yield* bucket.range(chunk.name, chunk.head.indexOffset + block.fileOffset, block.bytes);
    const entries = findInBlock(decodeBlock(bytes, block), id);
    if (entries === 'malformed') throw corrupt(chunk.name, 'its stream index');
    return entries;
  }
  *#directory({ name, head }: Chunk): Task<readonly Block[]> {
    const read = (bytes: number): Task<Buffer> =>
      this.#chunks.bucket.range(name, head.indexOffset, Math.min(bytes, head.indexBytes));
    const start = yield* read(firstReadBytes);
    const whole = directoryEndOf(start) > start.length ? yield* read(directoryEndOf(start)) : start;
    const blocks = decodeDirectory(whole, indexBoundsOf(head));
    if (blocks === 'malformed') throw corrupt(name, 'its stream index');
    return blocks;
  }

  *#download({ name, head }: Chunk, entries: readonly Entry[]): Task<StreamChunk[]> {
    const { bucket } = this.#chunks;
    const base = head.blocks[0]?.offset ?? 0;
    function* read(group: readonly Entry[]): Task<StreamChunk[]> {
      const from = (group[0] as Entry).fileOffset;
      const bytes = yield* bucket.range(name, base + from, endOf(group.at(-1) as Entry) - from);
      return group.flatMap((entry) => {
        const found = chunksIn(bytes.subarray(entry.fileOffset - from, endOf(entry) - from), entry);
        if (found === 'malformed') throw corrupt(name, `the write at byte ${base + entry.fileOffset}`);
        return found;
      });
    }
    const parts: StreamChunk[][] = [];
    for (const result of groupsOf(entries, grouping).map((group) => this.#tasks.fork(read(group))))
      parts.push(yield* result());
    return parts.flat();
  }
}

/** The last Lamport time of the chunk that belongs to this cluster's history. */
const lastTimeIn = ({ head, limit }: Chunk): Lamport =>
  Math.min(head.end.lamport, (limit?.lamport ?? Number.POSITIVE_INFINITY) - 1);
