/** The sizes and periods of the archive. The simulator scales them down. */
export interface ArchiveSizes {
  /** A chunk is uploaded once it has this many bytes, or this many deltas have been written since the last one. */
  readonly chunkBytes: number;
  readonly deltasPerChunk: number;
  readonly deltaEveryMs: number;
  /** Readers fetch a chunk in blocks of about this size. */
  readonly blockBytes: number;
  /** The memory that each node spends on what it has read from the archive. */
  readonly cacheBytes: number;
}

export const archiveSizes: ArchiveSizes = {
  chunkBytes: 32 * 1024 * 1024,
  deltasPerChunk: 1000,
  deltaEveryMs: 2000,
  blockBytes: 1024 * 1024,
  cacheBytes: 64 * 1024 * 1024,
};
