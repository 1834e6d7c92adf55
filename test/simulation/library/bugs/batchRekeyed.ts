/** Each attempt of a batch has a new key. If a response is lost, the repeat finds its own jobs known, or their leases ended. */
import * as real from '../../../../client/streams/calls.ts';

export * from '../../../../client/streams/calls.ts';

export const ask: typeof real.ask = (source, question) =>
  real.ask(source, {
    ...question,
    call: (tryMs) => {
      const call = question.call(tryMs);
      if (question.key && call.path.includes('-many?')) question.key.name = source.nodes.newKey();
      return call;
    },
  });
