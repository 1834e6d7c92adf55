/** The client does not trust a proxy's refusal of a batch. So it never sends those jobs alone. */
import { withOutcome } from '../../../../client/common/errors.ts';
import * as real from '../../../../client/streams/calls.ts';

export * from '../../../../client/streams/calls.ts';

export const ask: typeof real.ask = (source, question) =>
  real.ask(source, question).catch((error) => {
    throw error.proxyStatus ? withOutcome(error, 'unknown') : error;
  });
