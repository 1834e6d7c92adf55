/** The client ignores which jobs a batch has left out. So an invalid job looks added, and a cancelled one looks done. */
import * as real from '../../../../client/streams/calls.ts';

export * from '../../../../client/streams/calls.ts';

export const ask: typeof real.ask = (source, question) =>
  real.ask(source, question).then((answer) => (Object(answer).left_out ? { ...answer, left_out: [] } : answer));
