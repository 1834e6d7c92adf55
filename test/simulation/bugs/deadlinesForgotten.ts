/** A new leader sets no deadlines (R58). The lease of a worker that has crashed never ends, so its stream is blocked. */

import * as real from '../../../database/decide/groups/deadlines.ts';

export * from '../../../database/decide/groups/deadlines.ts';

export class Deadlines extends real.Deadlines {
  override startAll(): void {}
}
