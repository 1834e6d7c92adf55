import type { Task } from '../../../protocol/task.ts';
import { asJob } from '../../reading/jobState.ts';
import { isEvent, isStepEntry } from '../../reading/jobSteps.ts';
import { finishOf } from '../../schema/finish.ts';
import { recordOfSteps } from '../../schema/jobNames.ts';
import type { StreamRow } from '../../schema/rows.ts';
import type { BackgroundTaskPorts } from '../streams/journal.ts';
import { deletionOf } from '../streams/lifetime.ts';
import { type JobLifecycle, noCleanup } from './lifecycle.ts';

export type StepsContents = 'noSteps' | 'onlyEvents' | 'storedStep';

/** Whether the stream has the name of a job's steps, and is not known to be a record. */
export const mayHoldSteps = ({ name, job }: StreamRow): boolean => !job && recordOfSteps(name) !== undefined;

/** Reads the stream up to its first message that is no event. */
export function* readContentsOfSteps(
  { read, sizes }: BackgroundTaskPorts,
  row: StreamRow | undefined,
): Task<StepsContents> {
  if (!row || !mayHoldSteps(row)) return 'noSteps';
  let messages = yield* read(row.id, row.cut.offset, 1);
  // All messages of a stream of steps may have been truncated.
  if (messages[0] ? !isStepEntry(messages[0].value) : !finishOf(row)) return 'noSteps';
  for (let last = messages.at(-1); last; last = messages.at(-1)) {
    if (!messages.every(({ value }) => isEvent(value))) return 'storedStep';
    messages = yield* read(row.id, last.offset, sizes.partBytes);
  }
  return 'onlyEvents';
}

/** Returns false if the stream has to be classified as a record. Call this after the record of its job has been. */
export function adoptSteps(lifecycle: JobLifecycle, row: StreamRow, contents: StepsContents): boolean {
  const { table, journal } = lifecycle;
  const record = asJob(table.named(recordOfSteps(row.name) as string));
  if (row.job) return false;
  if (contents === 'noSteps' && !record?.job.hasSteps) return false;
  if (!record) {
    // The leader finishes every stream of steps, so these have lost their job.
    if (row.finish) journal.log(deletionOf(table, row, journal.moment.now));
    return row.finish !== null;
  }
  const hasStoredStep = record.job.hasStoredStep || contents === 'storedStep' || undefined;
  if (!record.job.hasSteps || hasStoredStep !== record.job.hasStoredStep)
    lifecycle.setMetadata(record, { ...record.job, hasSteps: true, hasStoredStep });
  // A timer has fired during the restore. The queue must not deliver its message as a job.
  if (!finishOf(row)) lifecycle.append(row.name, { finish: noCleanup }, []);
  lifecycle.restate(record.id);
  return true;
}
