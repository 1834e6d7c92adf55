/** A delta is deleted once chunks hold some of it (R65). The rest is missing from the bucket until it is uploaded again. */

import * as real from '../../../actors/archive/cleaner.ts';
import type { Task } from '../../../actors/archive/tasks.ts';
import { nameOfDelta } from '../../../protocol/archive/names.ts';
import type { Index } from '../../../protocol/epoch.ts';

export * from '../../../actors/archive/cleaner.ts';

export class Cleaner extends real.Cleaner {
  protected override *deleteDeltas(upTo: Index): Task {
    const { bucket } = this.parts;
    for (const delta of yield* bucket.deltas(this.timeline))
      if (delta.firstIndex <= upTo) yield* bucket.remove(nameOfDelta(delta));
  }
}
