/** A client goes on using a node that says that it is sick, as long as its calls succeed. */
import * as real from '../../../../client/connection/sickNodes.ts';

export class SickNodes extends real.SickNodes {
  override avoids(): boolean {
    return false;
  }
}
