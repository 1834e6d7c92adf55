/** Reads the bytes that the stream index has located, and verifies them. Entries that lie close together share a disk read. */

import { chunksIn, endOf, groupsOf } from '../../../database/reading/entries.ts';
import type { StreamChunk } from '../../../database/schema/chunks.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import type { Place } from '../../../protocol/formats/record.ts';
import type { DiskError } from '../../ports.ts';
import { type Read, ReadAhead } from './readAhead.ts';
import { RecentBatches } from './recentBatches.ts';
import type { Located } from './search.ts';

/** Reading across a gap of this size is cheaper than another call to the disk. */
const grouping = { maxGapBytes: 16 * 1024, maxReadBytes: 1024 * 1024 };
/** A finished job has two writes, the job and its outcome. Each lies beside those of the next jobs in a listing. */
const maxReadAheadEntries = 2;

export type ChunksOutcome =
  | { readonly kind: 'chunks'; readonly chunks: readonly StreamChunk[] }
  | { readonly kind: 'damaged'; readonly at: Place; readonly why: string }
  | { readonly kind: 'failed'; readonly at: Place; readonly error: DiskError };

export class ChunkReader {
  readonly #read: Read;
  readonly #recent: RecentBatches;
  readonly #ahead: ReadAhead;

  constructor(read: Read, recentBytes: number) {
    this.#read = read;
    this.#recent = new RecentBatches(recentBytes);
    this.#ahead = new ReadAhead(read);
  }

  /** Call this for every batch that is written. */
  written(batch: Batch, place: Place): void {
    this.#recent.add(batch, place);
  }

  /** Call this when a file before this segment has been replaced. */
  forgetBefore(segment: number): void {
    this.#recent.forgetBefore(segment);
    this.#ahead.clear();
  }

  read(entries: readonly Located[], done: (outcome: ChunksOutcome) => void): void {
    // Memory has only the newest batches, so the entries that it has are at the end.
    const newestFirst: StreamChunk[] = [];
    let older = entries.length;
    for (; older > 0; older--) {
      const entry = entries[older - 1] as Located;
      const bytes = this.#recent.read({ segment: entry.segment, offset: entry.fileOffset }, entry.bytes);
      const found = bytes ? chunksIn(bytes, entry) : 'malformed';
      if (found === 'malformed') break;
      for (const chunk of found.reverse()) newestFirst.push(chunk);
    }
    const newest = newestFirst.reverse();
    if (older === 0) return done({ kind: 'chunks', chunks: newest });
    this.#readOlder(entries.slice(0, older), (outcome) =>
      done(outcome.kind === 'chunks' ? { kind: 'chunks', chunks: outcome.chunks.concat(newest) } : outcome),
    );
  }

  /** Reading ahead pays for a short stream. The writes of a longer one are read side by side instead. */
  #readOlder(entries: readonly Located[], done: (outcome: ChunksOutcome) => void): void {
    if (entries.length > maxReadAheadEntries) return readFromDisk(entries, this.#read, done);
    const readFrom = (i: number, chunks: readonly StreamChunk[]): void => {
      const entry = entries[i];
      if (!entry) return done({ kind: 'chunks', chunks });
      this.#ahead.find(entry, (found) =>
        found ? readFrom(i + 1, chunks.concat(found)) : readFromDisk(entries, this.#read, done),
      );
    };
    readFrom(0, []);
  }
}

function readFromDisk(entries: readonly Located[], read: Read, done: (outcome: ChunksOutcome) => void): void {
  const groups = groupsOf(entries, grouping);
  const chunks: StreamChunk[][] = groups.map(() => []);
  let left = groups.length;
  let failure: ChunksOutcome | undefined;
  const finish = (): void => done(failure ?? { kind: 'chunks', chunks: chunks.flat() });
  for (const [i, group] of groups.entries()) {
    const at = { segment: (group[0] as Located).segment, offset: (group[0] as Located).fileOffset };
    read(at, endOf(group.at(-1) as Located) - at.offset, (outcome) => {
      if (!outcome.ok) failure ??= { kind: 'failed', at, error: outcome.error };
      else
        for (const entry of group) {
          const found = chunksIn(outcome.value.subarray(entry.fileOffset - at.offset, endOf(entry) - at.offset), entry);
          if (found !== 'malformed') for (const chunk of found) chunks[i]?.push(chunk);
          else failure ??= { kind: 'damaged', at, why: `the messages at ${entry.fileOffset} are corrupt` };
        }
      if (--left === 0) finish();
    });
  }
}
