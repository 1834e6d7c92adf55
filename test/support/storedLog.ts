/** Reads the log in a data folder without a node. The folder's node may be running. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { segmentName, segmentsAmong } from '../../actors/store/segments/segmentFiles.ts';
import { type LoggedWrite, writesIn } from '../../database/schema/loggedWrites.ts';
import type { Batch } from '../../protocol/formats/batch.ts';
import { decodeFrameBatch, findFrames } from '../../protocol/formats/record.ts';

export interface StoredSegment {
  readonly segment: number;
  readonly path: string;
  readonly bytes: Buffer;
}

export function* segmentsIn(dataDir: string): Iterable<StoredSegment> {
  for (const segment of segmentsAmong(readdirSync(dataDir))) {
    const path = join(dataDir, segmentName(segment));
    try {
      yield { segment, path, bytes: readFileSync(path) };
    } catch (error) {
      // Compaction has merged this file with an earlier one since the listing.
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    }
  }
}

export function* batchesIn(dataDir: string): Iterable<Batch> {
  for (const { segment, bytes } of segmentsIn(dataDir))
    for (const frame of findFrames(bytes, { segment, offset: 0 })) {
      const batch = decodeFrameBatch(bytes, frame.offset, frame);
      if (batch && typeof batch !== 'string') yield batch;
    }
}

/** The stream writes that have not been compacted. */
export function* writesInFolder(dataDir: string): Iterable<LoggedWrite> {
  for (const batch of batchesIn(dataDir)) {
    if (batch.type !== 'streams') continue;
    const writes = writesIn(batch);
    if (writes === 'malformed') throw new Error(`entry ${batch.baseIndex} in ${dataDir} has a malformed write`);
    yield* writes;
  }
}
