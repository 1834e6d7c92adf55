/** A starting node keeps an image of its table although the log does not have that batch (R79). It misses all writes since. */
import * as real from '../../../actors/store/image/tableRecovery.ts';

export * from '../../../actors/store/image/tableRecovery.ts';

export class TableRecovery extends real.TableRecovery {
  override confirm(): boolean {
    return true;
  }
}
