/**
 * A node answers stream calls although its files begin after the start that it has committed (R50). Its table is incomplete
 * until it has applied a checkpoint, so existing streams seem to be missing.
 */

import * as real from '../../../actors/replication/applier.ts';

export * from '../../../actors/replication/applier.ts';

export class Applier extends real.Applier {
  override get hasAllStreams(): boolean {
    return true;
  }
}
