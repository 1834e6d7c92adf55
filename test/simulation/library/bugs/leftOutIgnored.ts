/** The client ignores which jobs a batch has left out. So an invalid job looks added, and a cancelled one looks done. */
import * as real from '../../../../client/streams/calls.ts';
import { asRecord } from '../../../../protocol/unknown.ts';

export * from '../../../../client/streams/calls.ts';

export const ask: typeof real.ask = (source, question) => real.ask(source, question).then(withoutLeftOut);

/** A batch of adds is answered with a verdict for each job, and a batch of results with a list of places. */
function withoutLeftOut<Answer>(answer: Answer): Answer {
  if (Array.isArray(answer)) return answer.map((verdict) => (verdict === 'left out' ? 'added' : verdict)) as Answer;
  return asRecord(answer).left_out ? { ...answer, left_out: [] } : answer;
}
