/** Groups the failures of a queue by their error. Pure. */
import type { recentFailure } from '../../api/queues.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';

export type Failure = TypeOf<typeof recentFailure>;

/** The failures with one kind of error, newest first. */
export type FailureGroup = readonly [Failure, ...Failure[]];

/** A number from 400 to 599 is an HTTP status if it opens the message, or follows a word that announces one. */
const statusPattern =
  /(?:^|(?:status|code|http|error|failed|fetch|answered|responded|response|returned|with)\W{1,3})([45]\d\d)\b/i;

/** Messages often name the job's own order or address, so the words with a digit or an @ do not count. */
function kindOf({ name, message }: Failure): string {
  const shape = message.replace(/[\w.@+-]+/g, (word) => (/[\d@]/.test(word) ? '#' : word));
  return `${name} ${statusPattern.exec(message)?.[1]} ${shape}`;
}

/** The largest group comes first. */
export function groupFailures(newestFirst: readonly Failure[]): FailureGroup[] {
  const groups = new Map<string, FailureGroup>();
  for (const failure of newestFirst) {
    const known = groups.get(kindOf(failure));
    groups.set(kindOf(failure), known ? [...known, failure] : [failure]);
  }
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** The index of the step with which the latest run of failures began. A back-off leaves gaps, so only a longer one ends a run. */
export function firstFailingStep(failed: readonly number[], maxGap: number): number | undefined {
  let first = failed.findLastIndex((count) => count > 0);
  for (let i = first - 1; i >= 0 && first - i <= maxGap + 1; i--) if (failed[i]) first = i;
  return first < 0 ? undefined : first;
}
