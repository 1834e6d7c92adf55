/** Shows a job, from its record or from its dead letter. Pure. */

import type { job as jobShape } from '../../api/jobStatus.ts';
import type { TypeOf } from '../../api/schema/shapes.ts';
import { type Outcome, originOf, textOf } from '../../database/reading/jobMessages.ts';
import type { JobRow, JobStatus } from '../../database/reading/jobState.ts';
import { isJson, offsetText, timeText } from '../../database/schema/envelopes.ts';
import { folderOf, keyOf, placeOf } from '../../database/schema/jobNames.ts';
import type { EventEntry } from '../../database/schema/stepEntries.ts';
import { membersIn, membersOf, parsed } from '../../protocol/formats/json.ts';
import { errorOfDead, type FoundDeadJob } from './deadJobs.ts';
import { objectJson, type TextsOf } from './objectJson.ts';
import type { Contents, Snapshot } from './snapshots.ts';

type Job = TypeOf<typeof jobShape>;
type Members = ReadonlyMap<string, string> | undefined;

/** Any client may have written the message, so members of the wrong type are left out. */
function optionsIn(message: Members): TextsOf<Job> {
  const member = (name: string, opening: '"' | '{'): string | undefined =>
    message?.get(name)?.startsWith(opening) ? message.get(name) : undefined;
  return {
    sequence: member('sequence', '"'),
    schedule: member('schedule', '"'),
    unique: member('unique', '"'),
    headers: member('headers', '{'),
  };
}

/** The failures are in the table until the job has an outcome. */
export const endingOf = (
  { failures, error }: JobStatus,
  outcome: Outcome | undefined,
): TextsOf<Pick<Job, 'failures' | 'error' | 'result'>> => ({
  failures: outcome?.failures ?? JSON.stringify(failures),
  error: outcome?.error ?? JSON.stringify(error),
  result: outcome?.result,
});

/** Any client can name a parent in a job's message, so that counts only if the leader has linked the two. */
function stepFieldsOf(record: JobRow | undefined, message: Members): Pick<Job, 'has_steps' | 'parent'> {
  if (!record) return {};
  const { job } = record;
  const parent = job.parent === undefined ? undefined : placeOf(textOf(parsed(message?.get('parent'))) ?? '');
  return {
    has_steps: job.hasSteps,
    parent: parent && { queue: parent.queue, id: parent.key },
  };
}

const eventJson = ({ event, data, id }: EventEntry): string =>
  objectJson({ event, event_id: id }, { data: data as string | undefined });

export function jobJson(
  snapshot: Snapshot,
  { first, outcome, progress, attempts, waits, unreadEvents }: Contents,
  withValue: boolean,
): string {
  const { record, status, tenant } = snapshot;
  const message = first && membersIn(first.value);
  const origin = first && originOf(first);
  return objectJson<Job>(
    {
      id: keyOf(record.name),
      state: status.state,
      until: status.until === undefined ? undefined : timeText(status.until),
      waits_for: status.waitsFor,
      limit: status.limit,
      worker: status.worker,
      started_at: status.startedAt === undefined ? undefined : timeText(status.startedAt),
      letter: status.letter && offsetText(status.letter.offset),
      added_at: origin?.addedAt,
      due: origin?.due,
      tenant,
      priority: record.settings.priority,
      cost: record.settings.cost,
      ...stepFieldsOf(record, message),
      parked: status.state === 'parked' || undefined,
      awaits: waits,
    },
    {
      ...endingOf(status, outcome),
      progress: snapshot.progress && isJson(snapshot.progress.settings.contentType) ? progress?.toString() : undefined,
      attempts: `[${attempts}]`,
      unread_events: unreadEvents.length > 0 ? `[${unreadEvents.map(eventJson)}]` : undefined,
      ...optionsIn(message),
      value: withValue ? message?.get('value') : undefined,
    },
  );
}

export function deadJobJson(found: FoundDeadJob, withValue = true): string {
  const { listed: job, letter, record } = found;
  const message = membersOf(job.message);
  return objectJson<Job>(
    {
      id: job.id,
      state: 'dead',
      letter: offsetText(letter),
      cleaned_up: !record || undefined,
      ...job.routing,
      ...stepFieldsOf(record, message),
    },
    {
      added_at: job.addedAt,
      due: job.due,
      failures: job.failures,
      error: JSON.stringify(errorOfDead(job)),
      attempts: `[${job.attempts}]`,
      ...optionsIn(message),
      ...(job.line && folderOf(job.line) === 'schedules' && { schedule: JSON.stringify(keyOf(job.line)) }),
      value: withValue ? message?.get('value') : undefined,
    },
  );
}
