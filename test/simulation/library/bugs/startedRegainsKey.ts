/** Every job that is released regains its unique key, even if its handler has begun. */
import * as real from '../../../../database/decide/jobs/unstarted.ts';

export * from '../../../../database/decide/jobs/unstarted.ts';

export const regainKey: typeof real.regainKey = (lifecycle, before) =>
  real.regainKey(lifecycle, before, { kind: 'ack', isUnstarted: true } as Parameters<typeof real.regainKey>[2]);
