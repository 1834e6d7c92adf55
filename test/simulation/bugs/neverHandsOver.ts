/** A leader never transfers leadership to a higher node that has returned (R17). */

import * as real from '../../../protocol/election/ballot.ts';
import type { NodeId } from '../../../protocol/epoch.ts';

export * from '../../../protocol/election/ballot.ts';

export class Ballot extends real.Ballot {
  override successor(now: number): NodeId | null {
    return this.leaving ? super.successor(now) : null;
  }
}
