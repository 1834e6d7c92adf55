/** No base replaces the old chunks (R152). Compaction keeps the log's start from moving, so the bucket grows for ever. */
import * as real from '../../../actors/archive/rebaser.ts';
import { type Task, wait } from '../../../protocol/task.ts';

export * from '../../../actors/archive/rebaser.ts';

export class Rebaser extends real.Rebaser {
  override run(): Task {
    return wait(() => {});
  }
}
