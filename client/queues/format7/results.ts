/** What a queue's workers write with an acknowledgement, and what they do if one of its conditions fails. Pure. */
import type { Append } from '../../types.ts';
import { Settling } from '../../workers/plan.ts';

/**
 * `appends` may begin with a conditional outcome. If that is refused, the record has changed since it was read, so the message is
 * released, and its next delivery reads the record again. If `end` is refused, the sequence goes on, and the rest is written without it.
 */
export function resultsOf(appends: readonly Append[], record: string | undefined, end?: Append): Settling {
  // The end would pass a job that the handler has added to its own sequence.
  const isLast =
    end && ![...appends, ...appends.flatMap(({ also = [] }) => also)].some(({ stream }) => stream === end.stream);
  return new Settling(isLast ? [...appends, end] : appends, {
    handlesKnownStreams: true,
    refused: ({ code, stream }) => {
      // Without a job that is known, the sequence may end after all.
      const unknown = appends.filter((append) => !(append.ifNew && append.stream === stream));
      if (code === 'OFFSET_CONFLICT' && unknown.length < appends.length) return resultsOf(unknown, record, end);
      if (isLast && stream === end.stream) return resultsOf(appends, record);
      return stream === record && /^(OFFSET_CONFLICT|STREAM_NOT_FOUND)$/.test(code) ? null : appends;
    },
  });
}
