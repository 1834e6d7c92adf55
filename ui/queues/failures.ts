/** Groups the failures of a queue by their error. Pure. */
import type { errorCount } from '../../api/jobs.ts';
import type { recentFailure } from '../../api/queues.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { kindOfError } from '../../database/schema/errorKinds.ts';

export type Failure = TypeOf<typeof recentFailure>;
export type ErrorCount = TypeOf<typeof errorCount>;

export const failedStates = ['dead', 'retrying'] as const;
export type FailedState = (typeof failedStates)[number];

/** The jobs with one kind of error. The filter `error_kind` chooses exactly those. */
export interface FailureGroup {
  readonly kind: string;
  readonly counts: Record<FailedState, number>;
  /** One of the errors in full, and the ids of some of the jobs. */
  readonly example: string;
  readonly ids: string[];
  newest?: Failure;
}

const maxGroups = 20;
const idsInGroup = 2;

/** `recent` is a sample, newest first. It adds the errors of jobs that have succeeded or been discarded since. */
export function groupFailures(
  errors: Readonly<Record<FailedState, readonly ErrorCount[]>>,
  recent: readonly Failure[],
): FailureGroup[] {
  const groups = new Map<string, FailureGroup>();
  const join = (kind: string, example: string, id: string): FailureGroup => {
    const group = groups.get(kind) ?? { kind, example, counts: { dead: 0, retrying: 0 }, ids: [] };
    if (group.ids.length < idsInGroup && !group.ids.includes(id)) group.ids.push(id);
    groups.set(kind, group);
    return group;
  };
  for (const state of failedStates)
    for (const { kind, error, id, count } of errors[state]) join(kind, error, id).counts[state] += count;
  for (const failure of recent) {
    const own = kindOfError(failure.message);
    // The message of a recent failure also names its cause.
    const kind = groups.has(own) ? own : [...groups.keys()].find((known) => own.startsWith(`${known}: `));
    join(kind ?? own, failure.message, failure.id).newest ??= failure;
  }
  const sizeOf = ({ counts }: FailureGroup): number => counts.dead + counts.retrying;
  return [...groups.values()].sort((a, b) => sizeOf(b) - sizeOf(a)).slice(0, maxGroups);
}

/** The index of the step with which the latest run of failures began. A back-off leaves gaps, so only a longer one ends a run. */
export function firstFailingStep(failed: readonly number[], maxGap: number): number | undefined {
  let first = failed.findLastIndex((count) => count > 0);
  for (let i = first - 1; i >= 0 && first - i <= maxGap + 1; i--) if (failed[i]) first = i;
  return first < 0 ? undefined : first;
}
