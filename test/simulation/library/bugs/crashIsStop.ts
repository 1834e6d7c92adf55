/** An embedded node gives back the leases of an opening that has crashed, so a job can crash its workers for ever. */
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  constructor(ports: real.KeeperPorts) {
    super({ ...ports, wasStopping: () => true });
  }
}
