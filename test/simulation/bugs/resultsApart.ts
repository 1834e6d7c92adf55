/** Results are a write of their own (R54), so they stand in the log even if their `ack` is refused. */

import * as real from '../../../database/decide/streams/decide.ts';

export * from '../../../database/decide/streams/decide.ts';

export const decide: typeof real.decide = (table, requests, moment, limits) => {
  const steps = real.decide(table, requests, moment, limits);
  const head = steps[0]?.head;
  const isLost = head?.kind === 'refused' && head.reason === 'leaseLost' && requests.length > 1;
  return isLost ? real.decide(table, requests.slice(1), moment, limits) : steps;
};
