/** The last run of a queue's schedule. The schedule's stream only helps to find the run's job, because a retry does not change it. */

import type { JobState } from '../../client/index.ts';
import { isOutcome, type Outcome } from '../../client/stored.ts';
import { keyOf, outcomeStates, streamOf } from '../../database/schema/jobNames.ts';
import { listStreams } from '../api.ts';
import { queueLink } from '../consumers/kinds.ts';
import { format } from '../preferences.ts';
import { lacksStates } from '../queues/calls.ts';
import { viewOf } from '../queues/jobView.ts';
import { failuresText, ReasonText, ShortValue, stateTones, Text, words } from '../queues/parts.tsx';
import { type JobView, messagesOf } from '../queues/reads.ts';
import { seesGroupOf } from '../queues/streams.ts';
import { lastRunIdOf } from './runs.ts';

/** How many of a schedule's newest messages are read. */
const readMessages = 10;
/** Records are listed only forwards, so the search for the newest begins ever earlier: from a second to a year before the last message. */
const lookBacksMs = [1e3, 3e4, 1e6, 3e7, 1e9, 3e10];

export interface Runs {
  readonly tail: string;
  /** The ids that the last run may have, newest first. */
  readonly ids: readonly string[];
  readonly run: (JobView & { readonly id: string }) | undefined;
  /** The outcome with which the stream ends, if it does. */
  readonly outcome: Outcome | undefined;
  readonly isUnfinished: boolean;
  readonly hasSkipped: boolean;
}

/** The stream does not show a run that has replaced another, or one after which many were skipped. */
async function findNewestRecord(queue: string, name: string, latestMs: number, signal: AbortSignal) {
  const prefix = streamOf(queue, `${name}@`);
  const limit = 1_000;
  for (const backMs of lookBacksMs) {
    let newest: string | undefined;
    for (let after: string | undefined = prefix + new Date(latestMs - backMs).toISOString(); after;) {
      const records: string[] = (await listStreams({ query: { prefix, after, limit }, signal })).map(
        ({ stream }) => stream,
      );
      newest = records.findLast((record) => /^[\d-]+T[\d:.]+Z$/.test(record.slice(prefix.length))) ?? newest;
      after = records[limit - 1];
    }
    if (newest) return keyOf(newest);
  }
  return undefined;
}

export async function runsOf(queue: string, name: string, signal: AbortSignal, before?: Runs): Promise<Runs> {
  const messages = await messagesOf(streamOf(queue, name, 'schedules'), readMessages, { last: readMessages, signal });
  const { offset: tail = '-1', time, value } = messages.at(-1) ?? {};
  if (before?.tail === tail && before.run?.job.state === 'done') return before;
  let ids = before?.ids ?? [];
  if (before?.tail !== tail && time && seesGroupOf(queue)) {
    const found = [await findNewestRecord(queue, name, +time, signal), lastRunIdOf(name, messages)];
    ids = [...new Set(found.filter((id) => id !== undefined))].sort().reverse();
  }
  let run: Runs['run'];
  for (const id of ids) {
    const view = await viewOf(queue, id, signal).catch((error) => (lacksStates(error) ? null : Promise.reject(error)));
    if (!view || view.job.state === 'unknown') continue;
    run = { ...view, id };
    break;
  }
  const outcome = isOutcome(value) ? value : undefined;
  const isUnfinished = run ? !outcomeStates.some((state) => state === run.job.state) : !!time && !outcome;
  const addedAt = new Date(run?.job.added_at ?? '');
  const hasSkipped = messages.some((each) => !isOutcome(each.value) && each.time && each.time > addedAt);
  return { tail, ids, run, outcome, isUnfinished, hasSkipped };
}

interface LastRunProps {
  readonly queue: string;
  readonly runs: Runs;
  /** What to say without a job. */
  readonly fired: string;
}

export function LastRun({ queue, runs: { run, outcome, isUnfinished, hasSkipped }, fired }: LastRunProps) {
  const [w, f] = [words.value, format.value];
  // After the job's cleanup, only a success is sure to hold still.
  if (!run) return <>{outcome?.state === 'done' ? `${fired} (${w.is_done})` : fired}</>;
  const { id, job, group, reason } = run;
  const state = job.state as JobState;
  return (
    <>
      <a href={queueLink(queue, id)} class={stateTones[state]}>
        {w[`is_${state}`]}
      </a>{' '}
      {reason && <ReasonText queue={queue} group={group} reason={reason} />}
      {job.error && state !== 'done' && (
        <small class="bad">
          {failuresText(job)}: <Text of={job.error} />
        </small>
      )}
      {job.result !== undefined && (
        <small>
          {w.result}: <ShortValue of={job.result} />
        </small>
      )}
      <small class="faint">
        {job.due && w.wasDue(f.moment(Date.parse(job.due)))}{' '}
        {isUnfinished ? w.wouldBeSkipped : hasSkipped && w.laterSkipped}
      </small>
    </>
  );
}
