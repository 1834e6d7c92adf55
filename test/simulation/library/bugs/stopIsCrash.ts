/** An embedded node ignores the note of an opening that was asked to stop. */
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  constructor(ports: real.KeeperPorts) {
    super({ ...ports, wasStopping: () => false });
  }
}
