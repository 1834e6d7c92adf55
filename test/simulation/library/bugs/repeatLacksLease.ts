/** Only the first answer to a write has the leases that it has taken. */
import * as real from '../../../../http/streams/shortcuts.ts';

export * from '../../../../http/streams/shortcuts.ts';

const answered = new Set<string>();

export const takenLeasesOf: typeof real.takenLeasesOf = (...args) =>
  real.takenLeasesOf(...args).filter((lease) => !answered.has(lease) && answered.add(lease));
