/** The one request that adds jobs, `add-many` (R95). The nodes decide each job by itself. */

import { InvalidAnswer, LogError } from '../../common/errors.ts';
import { Attempts } from '../../connection/attempts.ts';
import { call, type Success } from '../../connection/call.ts';
import { tooOld } from '../../connection/formatCheck.ts';
import { keyFor, type StreamSource } from '../../streams/calls.ts';
import type { Reservation } from '../../streams/shortcuts.ts';
import { warnOnce } from '../../streams/warning.ts';
import type { CallOptions } from '../../types.ts';
import type { AddedJobs } from '../../wire.ts';
import type { OutgoingJob } from './outgoingJob.ts';

/** If the job was left out because of its unique key, `id` is that of the job which has the key. */
export interface Added {
  readonly id: string;
  readonly isNew: boolean;
}
export type JobOutcome = Added | LogError;

/** Rejects only if the whole request fails. `take` gets the lease that a job has asked for (R98). */
export function addMany(
  source: StreamSource,
  queue: string,
  jobs: readonly OutgoingJob[],
  options: CallOptions,
  take?: Reservation,
): Promise<JobOutcome[]> {
  const encoded = `{"jobs":[${jobs.map(({ json }) => json)}]}`;
  const tries = new Attempts('write');
  const read = ({ json }: Success<AddedJobs>): JobOutcome[] => {
    const answer = json() as AddedJobs;
    if (!Array.isArray(answer.known) || !Array.isArray(answer.left_out)) throw new InvalidAnswer();
    if (answer.warning) warnOnce(source, queue, answer.warning);
    if (take) take.lease = answer.taken?.[0];
    return readOutcomes(answer, jobs, tries.isDoubtful);
  };
  return call(
    source,
    'POST /v1/queues/:name/add-many',
    { params: { name: queue }, encoded, key: keyFor(source), tries, read },
    options,
  );
}

/** `isDoubtful` says that an earlier attempt may still arrive. A refusal does not keep that from adding the job. */
function readOutcomes(answer: AddedJobs, jobs: readonly OutgoingJob[], isDoubtful: boolean): JobOutcome[] {
  const { left_out: leftOut, errors = [] } = answer;
  // A node of 0.13.0 leaves out whatever it does not understand, and does not say why.
  if (errors.length < leftOut.length) throw tooOld(leftOut.length < jobs.length ? 'unknown' : 'not_done');
  const outcomes: JobOutcome[] = jobs.map(({ id }) => ({ id, isNew: true }));
  for (const place of answer.known)
    outcomes[place] = { id: answer.ids?.[place] ?? (jobs[place] as OutgoingJob).id, isNew: false };
  for (const [i, { code, error, detail, hint, stream }] of errors.entries())
    outcomes[leftOut[i] as number] = new LogError(
      // To the library's users, JOB_INVALID means that a schema has refused the value.
      code === 'JOB_INVALID' ? 'PARAMETER_INVALID' : code,
      detail ? `${error}: ${detail}` : error,
      { outcome: isDoubtful ? 'unknown' : 'not_done', hint, stream },
    );
  return outcomes;
}

/** The result of a request for one job. */
export function addedOrThrow([outcome]: readonly JobOutcome[]): Added {
  if (outcome instanceof LogError) throw outcome;
  return outcome as Added;
}
