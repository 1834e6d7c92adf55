/** A leader continues from a chunk without comparing it with its log (R63). Two clusters then write one timeline. */

import type { Task } from '../../../actors/archive/tasks.ts';
import * as real from '../../../actors/archive/uploader.ts';
import type { Boundary } from '../../../database/reading/archiveObject.ts';
import type { ChunkName } from '../../../protocol/archive/names.ts';

export * from '../../../actors/archive/uploader.ts';

export class Uploader extends real.Uploader {
  protected override *adopt(chunk: ChunkName): Task<Boundary> {
    return (yield* this.parts.bucket.headOfChunk(chunk)).end;
  }
}
