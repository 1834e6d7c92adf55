/** Reads the listing of schedules, and tells from a queue's stream how a schedule's last run went. Pure. */

import type { LineOf } from '../../api/call.ts';
import type { listSchedules } from '../../api/timers.ts';
import type { Envelope } from '../../client/index.ts';
import { isJob, isOutcome, type Outcome } from '../../client/stored.ts';
import { folderOf, keyOf, ownTimer } from '../../database/schema/jobNames.ts';
import { queueIn } from '../queues/jobs.ts';

/** A line of `GET /v1/schedules`. */
export interface Schedule extends LineOf<typeof listSchedules> {
  /** The value as the node has it. Parsing it would round large numbers. */
  readonly json: string;
}

/** The value is a line's last field. Its name cannot occur earlier, because the quotes in a string are escaped. */
const valueField = ',"value":';
export const schedulesIn = (text: string): Schedule[] =>
  text
    .split('\n')
    .filter(Boolean)
    .map((line) => ({ ...JSON.parse(line), json: line.slice(line.indexOf(valueField) + valueField.length, -1) }));

/** The queue and the name of a schedule that `queue.schedule()` has set. */
export function ownerOf({ stream, timer, value }: Schedule): { queue: string; name: string } | undefined {
  const queue = queueIn(stream);
  if (!queue || timer !== ownTimer || !isJob(value)) return undefined;
  return folderOf(stream) === 'schedules' ? { queue, name: keyOf(stream) } : undefined;
}

/** The body of `POST /v1/append` that runs a schedule now. With `expected`, it fails if another run has come first. */
export const runBodyOf = ({ stream, json }: Schedule, expected?: string): string =>
  `{"appends":[${JSON.stringify({ stream, expected }).slice(0, -1)},"values":[${json}]}]}`;

export interface LastRun {
  /** It is missing while the run is unfinished. */
  readonly outcome: Outcome | undefined;
  readonly endedAt: Date | undefined;
  /** When the run was due. It is missing if that lies before the messages that were read, and for a replay. */
  readonly dueAt: Date | undefined;
  /** At least this many runs became due while it was unfinished. Workers skip them. */
  readonly skipped: number;
}

/**
 * Of the runs between two outcomes, a worker takes only the first. `messages` are the newest of the stream, and `isWhole` says that
 * there are no others.
 */
export function lastRunOf(messages: readonly Envelope<unknown>[], isWhole: boolean): LastRun | undefined {
  const last = messages.at(-1);
  if (!last) return undefined;
  const outcome = isOutcome(last.value) ? last.value : undefined;
  const earlier = outcome ? messages.slice(0, -1) : messages;
  const start = earlier.findLastIndex(({ value }) => isOutcome(value)) + 1;
  const runs = earlier.slice(start);
  const first = start > 0 || isWhole ? runs[0] : undefined;
  return {
    outcome,
    endedAt: outcome && last.time,
    dueAt: first?.due ?? first?.time,
    skipped: Math.max(0, runs.length - 1),
  };
}
