/** When a chunk's name is taken, the leader continues from the end of its own chunk (R63). The other one may be shorter. */

import type { Task } from '../../../actors/archive/tasks.ts';
import * as real from '../../../actors/archive/uploader.ts';
import type { Boundary, ObjectBuilder } from '../../../database/reading/archiveObject.ts';

export * from '../../../actors/archive/uploader.ts';

export class Uploader extends real.Uploader {
  protected override *writeChunk(chunk: ObjectBuilder): Task<Boundary> {
    yield* super.writeChunk(chunk);
    return chunk.end;
  }
}
