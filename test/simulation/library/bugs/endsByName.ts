/** An embedded node also ends the leases of an outside worker that has the name of a dead one. */
import { workerOf } from '../../../../database/schema/holders.ts';
import * as real from '../../../../server/embedded/goneLeases.ts';

export * from '../../../../server/embedded/goneLeases.ts';

export const endLeases: typeof real.endLeases = (streams, isMeant, hasCrashed) => {
  const leases = [...real.leasesIn(streams)].map(({ lease }) => lease);
  const names = new Set(leases.filter(isMeant).map(workerOf));
  return real.endLeases(streams, (lease) => isMeant(lease) || names.has(lease.worker), hasCrashed);
};
