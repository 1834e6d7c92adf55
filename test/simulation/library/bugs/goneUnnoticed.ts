/** An embedded node waits for the leases of a dead opening to run out. */
import * as real from '../../../../server/embedded/leaseKeeper.ts';

export class LeaseKeeper extends real.LeaseKeeper {
  constructor(ports: real.KeeperPorts) {
    super({ ...ports, watch: (id, { hear }) => ports.watch(id, { hear, gone: () => {} }) });
  }
}
