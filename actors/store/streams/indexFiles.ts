/** Reads and writes the index files, one next to each summary of a segment that holds streams (segmentIndex.ts). */

import {
  type Block,
  type DecodedBlock,
  decodeBlock,
  decodeDirectory,
  directoryEndOf,
  findInBlock,
  type StreamEntries,
} from '../../../database/reading/segmentIndex.ts';
import type { StreamId } from '../../../database/schema/rows.ts';
import type { Disk } from '../../ports.ts';
import { indexName } from '../segments/segmentFiles.ts';
import type { Bounds } from '../segments/summary.ts';
import { LoadingCache } from './loadingCache.ts';

/** This is enough for the directory of any index that a node writes. */
const firstReadBytes = 16 * 1024;
const nothing = Buffer.alloc(0);

/** A group that works through a backlog looks up the streams of one block in a row. Each group needs one or two at a time. */
const cachedBlocks = 16;

export type Lookup = StreamEntries | undefined | 'malformed';

export class IndexFiles {
  readonly #disk: Disk;
  readonly #directories = new LoadingCache<readonly Block[]>(cachedBlocks);
  readonly #blocks = new LoadingCache<DecodedBlock>(cachedBlocks);

  constructor(disk: Disk) {
    this.#disk = disk;
  }

  /** Yields 'malformed' if the file is missing, broken, or was made for another segment. */
  find(segment: number, bounds: Bounds, id: StreamId, done: (found: Lookup) => void): void {
    const key = `${segment} ${bounds.header} ${bounds.next}`;
    this.#directories.get(
      key,
      (loaded) => this.#readDirectory(segment, bounds, loaded),
      (blocks) => {
        if (blocks === 'malformed') return done(blocks);
        const block = blocks.findLast(({ firstId }) => firstId <= id);
        if (!block) return done(undefined);
        this.#blocks.get(
          `${key} ${block.fileOffset}`,
          (loaded) => this.#read(segment, block.fileOffset, block.bytes, (bytes) => loaded(decodeBlock(bytes, block))),
          (decoded) => done(findInBlock(decoded, id)),
        );
      },
    );
  }

  #readDirectory(segment: number, bounds: Bounds, done: (blocks: readonly Block[] | 'malformed') => void): void {
    this.#read(segment, 0, firstReadBytes, (start) => {
      const end = directoryEndOf(start);
      if (end <= start.length) done(decodeDirectory(start, bounds));
      else this.#read(segment, 0, end, (directory) => done(decodeDirectory(directory, bounds)));
    });
  }

  /** Yields fewer bytes if the file is too short, and none if it cannot be read. No checksum matches those. */
  #read(segment: number, offset: number, bytes: number, done: (bytes: Buffer) => void): void {
    this.#disk.open(indexName(segment), (opened) => {
      if (!opened.ok) return done(nothing);
      const file = opened.value;
      const finish = (read: Buffer): void => {
        file.close();
        done(read);
      };
      if (offset >= file.bytes) return finish(nothing);
      file.read(offset, Math.min(bytes, file.bytes - offset), (read) => finish(read.ok ? read.value : nothing));
    });
  }

  write(segment: number, bytes: Buffer, done: (isWritten: boolean) => void): void {
    this.remove(segment, () =>
      this.#disk.create(indexName(segment), bytes.length, (created) => {
        if (!created.ok) return done(false);
        created.value.write(0, [bytes], (written) => {
          created.value.close();
          // The caches may hold parts of a broken file that this one replaces.
          this.#directories.clear();
          this.#blocks.clear();
          done(written.ok);
        });
      }),
    );
  }
  remove(segment: number, done: () => void): void {
    this.#disk.remove(indexName(segment), done);
  }
}
