/**
 * Finds the jobs of a queue that have failed most recently, each with its last error.
 *
 * The node remembers which jobs it has seen fail. It forgets that when it restarts, and a dead job can outlive its attempts. So some
 * retrying jobs and the newest dead letters are read too.
 */

import type { StreamsFacade } from '../../actors/facade.ts';
import type { recentFailure } from '../../api/queues.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { countOpenLetters, findDeadLetterRow } from '../../database/reading/groupState.ts';
import { textOf } from '../../database/reading/jobMessages.ts';
import { recordsIn } from '../../database/reading/jobState.ts';
import { timeText } from '../../database/schema/envelopes.ts';
import { noReason } from '../../database/schema/groupRows.ts';
import { keyOf, siblingOf } from '../../database/schema/jobNames.ts';
import type { StreamRow } from '../../database/schema/rows.ts';
import { maxRecentFailures } from '../../database/table/jobs/activity.ts';
import { objectIn } from '../../protocol/formats/json.ts';
import { asRecord } from '../../protocol/unknown.ts';
import type { Queue } from './calls.ts';
import { errorOfDead, findDeadJob } from './deadJobs.ts';
import { lastOf } from './snapshots.ts';

type Failure = TypeOf<typeof recentFailure>;

export async function newestFailures(streams: StreamsFacade, queue: Queue, withLetters: boolean): Promise<Failure[]> {
  const failures = withLetters ? await failuresInLetters(streams, queue) : [];
  for (const row of attemptRowsOf(queue)) {
    const last = await lastOf(streams, queue.view, row, 1);
    failures.push(...last.map(({ value, time }) => failureOf(keyOf(row.name), `${value}`, time)));
  }
  const seen = new Set<string>();
  return failures
    .sort((a, b) => Date.parse(b.at) - Date.parse(a.at))
    .filter(({ id }) => !seen.has(id) && seen.add(id))
    .slice(0, maxRecentFailures);
}

function attemptRowsOf({ view: { table }, group }: Queue): StreamRow[] {
  const retrying: string[] = [];
  for (const { name } of recordsIn(table, group.row.name, 'retrying'))
    if (retrying.push(siblingOf(name, 'attempts')) === maxRecentFailures) break;
  const recent = [...table.activity.of(group).recentFailures].flatMap((id) => table.get(id)?.name ?? []);
  return [...new Set([...recent, ...retrying])]
    .flatMap((name) => table.named(name) ?? [])
    .filter(({ isDeleted }) => !isDeleted);
}

async function failuresInLetters(streams: StreamsFacade, { view, group }: Queue): Promise<Failure[]> {
  if (countOpenLetters(view.table, group) === 0) return [];
  const letters = await lastOf(streams, view, findDeadLetterRow(view.table, group), maxRecentFailures);
  const failures: Failure[] = [];
  for (const letter of letters) {
    const job = (await findDeadJob(streams, { view, group }, letter))?.listed;
    if (job) failures.push(failureOf(job.id, job.attempts.at(-1) ?? '', letter.time, errorOfDead(job)));
  }
  return failures;
}

/** Any client may have written the attempt, and an old letter has none. Then `time` and `reason` stand in. */
function failureOf(id: string, attempt: string, time: number, reason: string = noReason): Failure {
  const { ended_at: endedAt, error } = objectIn(attempt);
  const { name, message, cause } = asRecord(error);
  // Many errors say little without their cause, such as "fetch failed".
  const because = textOf(asRecord(cause).message) ?? '';
  const text = textOf(message) ?? reason;
  return {
    id,
    at: timeText(Date.parse(textOf(endedAt) ?? '') || time),
    name: cut(textOf(name) ?? 'Error'),
    message: cut(text.includes(because) ? text : `${text}: ${because}`),
  };
}

const maxTextLength = 255;
const cut = (text: string): string => text.slice(0, maxTextLength).replace(/\p{Cs}$/u, '');
