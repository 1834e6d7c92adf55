/**
 * The pieces of the segments that were read last. A group that works through a backlog reads one small write from each of many
 * streams, and those lie side by side. So one disk read serves hundreds of leases.
 */

import { chunksIn, endOf } from '../../../database/reading/entries.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { Place } from '../../../protocol/formats/record.ts';
import type { DiskCallback } from '../../ports.ts';
import { LoadingCache } from './loadingCache.ts';
import type { Located } from './search.ts';

export type Read = (place: Place, bytes: number, done: DiskCallback<Buffer>) => void;

const pieceBytes = 64 * 1024;
/** This is enough for several groups, each at its own place in the log. */
const cachedPieces = 32;

export class ReadAhead {
  readonly #read: Read;
  #pieces = new LoadingCache<Buffer>(cachedPieces);

  constructor(read: Read) {
    this.#read = read;
  }

  /** Also forgets the pieces that are still being read. */
  clear(): void {
    this.#pieces = new LoadingCache(cachedPieces);
  }

  /** Yields undefined if no one piece holds the entry intact. The caller must then read it from the disk, and judge any error. */
  find(entry: Located, done: (chunks: StreamChunk[] | undefined) => void): void {
    const { segment, fileOffset } = entry;
    const offset = fileOffset - (fileOffset % pieceBytes);
    if (endOf(entry) > offset + pieceBytes) return done(undefined);
    const key = `${segment} ${offset}`;
    this.#pieces.get(
      key,
      (loaded) => this.#read({ segment, offset }, pieceBytes, (read) => loaded(read.ok ? read.value : 'malformed')),
      (piece) => {
        if (piece === 'malformed') return done(undefined);
        const chunks = chunksIn(piece.subarray(fileOffset - offset, endOf(entry) - offset), entry);
        // The piece may have been read before this entry was written.
        if (chunks === 'malformed') this.#pieces.forget(key);
        done(chunks === 'malformed' ? undefined : chunks);
      },
    );
  }
}
