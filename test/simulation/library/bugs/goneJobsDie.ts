/** An embedded node makes dead letters of the work that a dead opening had. */
import * as real from '../../../../server/embedded/goneLeases.ts';

export * from '../../../../server/embedded/goneLeases.ts';

export const endLeases: typeof real.endLeases = async (streams, isMeant) => {
  for (const { lease, position } of [...real.leasesIn(streams)].filter(({ lease }) => isMeant(lease))) {
    const { group, stream, offset, count } = position;
    const receipt = { stream, offset, count, lease: lease.number };
    const head = { kind: 'fail', group, receipt, error: 'its worker is gone', isPermanent: true } as const;
    await streams.write([{ head, messages: [] }], { timeoutMs: 10_000 });
  }
};
