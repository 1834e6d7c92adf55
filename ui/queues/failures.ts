/** Groups the failures of a queue by their error. Pure. */
import type { errorCount } from '../../api/jobs.ts';
import type { recentFailure } from '../../api/queues.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';

export type Failure = TypeOf<typeof recentFailure>;
export type ErrorCount = TypeOf<typeof errorCount>;

export const failedStates = ['dead', 'retrying'] as const;
export type FailedState = (typeof failedStates)[number];

/** The jobs whose errors contain a text. So the filter `error` chooses exactly those that the group counts. */
export interface FailureGroup {
  readonly text: string;
  readonly counts: Readonly<Record<FailedState, number>>;
  /** One of the errors in full, and the ids of some of the jobs. */
  readonly example: string;
  readonly ids: readonly string[];
  readonly newest: Failure | undefined;
}

const maxGroups = 20;
const idsInGroup = 2;

/** A number from 400 to 599 is an HTTP status if it opens the message, or follows a word that announces one. */
const statusPattern =
  /(?:^|(?:status|code|http|error|failed|fetch|answered|responded|response|returned|with)\W{1,3})([45]\d\d)\b/i;

/** Messages often name the job's own order or address. These are the parts between the words with a digit or an @, other than a status. */
function fixedPartsOf(error: string): string[] {
  const status = statusPattern.exec(error)?.[1];
  const marked = error.replace(/[\w.@+-]+/g, (word) => (/[\d@]/.test(word) && word !== status ? '\0' : word));
  const parts = marked.split('\0').filter((part) => /[\p{L}\d]/u.test(part));
  return parts.length > 0 ? parts.map((part) => part.trim()) : [error];
}

const sumOf = (errors: readonly ErrorCount[]): number => errors.reduce((sum, { count }) => sum + count, 0);

/** A text for each of the commonest kinds of error. It is the part that fewest other kinds share, and then a status or the longest. */
function chooseTexts(errors: readonly ErrorCount[]): string[] {
  const counts = new Map<string, number>();
  for (const { error, count } of errors) {
    const kind = fixedPartsOf(error).join('\0');
    counts.set(kind, (counts.get(kind) ?? 0) + count);
  }
  const kinds = [...counts].sort((a, b) => b[1] - a[1]).map(([kind]) => kind);
  const texts = kinds.slice(0, maxGroups).flatMap((kind) => {
    const parts = kind.split('\0').map((part) => ({
      part,
      sharers: kinds.filter((other) => other.includes(part)).length,
      weight: statusPattern.test(part) ? Number.MAX_SAFE_INTEGER : part.length,
    }));
    return parts.sort((a, b) => a.sharers - b.sharers || b.weight - a.weight)[0]?.part || [];
  });
  return [...new Set(texts)];
}

/** `recent` is a sample, newest first. It adds the errors of jobs that have succeeded or been discarded since. */
export function groupFailures(
  errors: Readonly<Record<FailedState, readonly ErrorCount[]>>,
  recent: readonly Failure[],
): FailureGroup[] {
  const current = [...errors.dead, ...errors.retrying];
  const texts = chooseTexts(current);
  const past = recent
    .filter(({ message }) => !texts.some((text) => message.includes(text)))
    .map(({ id, message }) => ({ id, error: message, count: 1 }));
  return [...texts, ...chooseTexts(past)].map((text) => {
    const matching = (list: readonly ErrorCount[]): ErrorCount[] => list.filter(({ error }) => error.includes(text));
    const members = [...matching(current), ...matching(past)];
    return {
      text,
      counts: { dead: sumOf(matching(errors.dead)), retrying: sumOf(matching(errors.retrying)) },
      example: members[0]?.error ?? text,
      ids: [...new Set(members.slice(0, idsInGroup).map(({ id }) => id))],
      newest: recent.find(({ message }) => message.includes(text)),
    };
  });
}

/** The index of the step with which the latest run of failures began. A back-off leaves gaps, so only a longer one ends a run. */
export function firstFailingStep(failed: readonly number[], maxGap: number): number | undefined {
  let first = failed.findLastIndex((count) => count > 0);
  for (let i = first - 1; i >= 0 && first - i <= maxGap + 1; i--) if (failed[i]) first = i;
  return first < 0 ? undefined : first;
}
