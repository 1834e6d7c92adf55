/** Reads the listing of schedules, and tells from a queue's stream which job a schedule's last run is. Pure. */

import type { LineOf } from '../../api/call.ts';
import type { listSchedules } from '../../api/timers.ts';
import type { Envelope } from '../../client/index.ts';
import { isJob, isOutcome } from '../../client/stored.ts';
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

/**
 * Of the runs between two outcomes, only the first becomes a job. `messages` are the newest of the stream, so if that run lies before them,
 * no job has the id that this returns.
 */
export function lastRunIdOf(name: string, messages: readonly Envelope<unknown>[]): string | undefined {
  const last = messages.findLastIndex(({ value }) => !isOutcome(value));
  const first = messages[messages.findLastIndex(({ value }, i) => i < last && isOutcome(value)) + 1];
  return last < 0 ? undefined : `${name}@${first?.time?.toISOString()}`;
}
