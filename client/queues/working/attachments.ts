/** Notifies a handler at once if its attachments cannot fit in the write that stores its result. Pure. */
import { PermanentFailure } from '../../common/handlerErrors.ts';
import type { Append } from '../../types.ts';
import { changesNothing, maxStreams } from '../../workers/results.ts';

export const ownIdWarning =
  'has attached a job with its own id. That id is taken, so nothing is added; give each round a new id';

/** The streams that the attachments write to, with these appends added. Another try would fail in the same way, so the error is permanent. */
export function streamsAfterAttaching(earlier: readonly string[], appends: readonly Append[]): string[] {
  const streams = new Set(earlier);
  for (const append of appends) {
    if (append.ifNew && streams.has(append.stream)) continue;
    for (const each of [append, ...(append.also ?? [])]) if (!changesNothing(each)) streams.add(each.stream);
  }
  if (streams.size <= maxStreams) return [...streams];
  throw new PermanentFailure(
    `a handler can attach at most ${maxStreams} jobs, and each sequence or other stream counts as one more, but this makes ` +
      `${streams.size}. Add them with addAll instead, and give them ids, so that another try adds none twice`,
  );
}
