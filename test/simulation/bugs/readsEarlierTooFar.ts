/** An earlier timeline is read beyond the start of the next (R66). Readers get messages that a restore has undone. */

import * as real from '../../../actors/archive/chunkReader.ts';
import { ArchiveError, attempt, type Task } from '../../../actors/archive/tasks.ts';
import type { ArchiveState } from '../../../protocol/archive/state.ts';

export * from '../../../actors/archive/chunkReader.ts';

export class ChunkReader extends real.ChunkReader {
  override *find(archive: ArchiveState, scale: real.Scale, value: number): Task<real.Chunk> {
    const chunk = yield* attempt(super.find({ ...archive, timelines: archive.timelines.slice(0, 1) }, scale, value));
    return chunk instanceof ArchiveError ? yield* super.find(archive, scale, value) : chunk;
  }
}
