/** An embedded node looks for the leases of a dead opening only once, and misses one that is not committed yet. */
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  constructor(ports: real.KeeperPorts) {
    super({ ...ports, clock: { ...ports.clock, setTimeout: () => undefined } });
  }
}
