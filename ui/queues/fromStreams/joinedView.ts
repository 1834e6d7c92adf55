/** Puts a job's view together where the nodes cannot: in a queue that is not declared or not ready. */

import type { JobStatus } from '../../../client/index.ts';
import { isJob } from '../../../client/stored.ts';
import { streamOf } from '../../../database/schema/jobNames.ts';
import { log } from '../../log.ts';
import { idOf, reasonOf } from '../jobs.ts';
import { headOf, type JobView, lettersIn, messagesOf, standingIn } from '../reads.ts';
import { seesGroupOf, timeoutMs } from '../streams.ts';

export async function joinedViewOf(queue: string, id: string, signal: AbortSignal, before?: JobView): Promise<JobView> {
  const job = log.queue(queue).job(id);
  // A token for this job alone may not read its sequence or its progress, which `status` needs.
  const status = await job.status({ signal, timeoutMs }).catch((error): JobStatus => {
    if (error.code !== 'RIGHT_MISSING' || seesGroupOf(queue)) throw error;
    return { state: 'waiting', waitsFor: 'worker' };
  });
  if (status.state === 'unknown') return { job: { state: 'unknown' } };
  const [first] = await messagesOf(streamOf(queue, id), 1, { after: 'first', signal });
  const added = isJob(first?.value) ? first.value : undefined;
  const sequence = idOf({ id: added?.sequence });
  const stream = sequence ? streamOf(queue, sequence, 'sequences') : streamOf(queue, id);
  const group = await standingIn(queue, stream, signal);
  const { tenant, priority, failures, error } = group?.position ?? {};
  const facts = {
    value: added?.value,
    headers: added?.headers,
    added_at: added && first?.time?.toISOString(),
    sequence,
    tenant,
    priority,
  };
  const until = status.state === 'delayed' ? status.until.toISOString() : undefined;
  const view = { job: { ...status, ...facts, until }, stream, group };
  if (status.state === 'done' || status.state === 'cancelled' || status.state === 'delayed') return view;

  const letters = group && (await lettersIn(group, stream, signal, before?.letters));
  // An earlier job may have had the same id.
  const letter = letters?.open.findLast(
    (each) => each.letter > (first?.offset ?? '') && (!sequence || idOf(each.value) === id),
  );
  if (status.state === 'dead') return { ...view, letters, job: { ...view.job, letter: letter?.letter } };
  // The nodes write the letter, but only a worker writes the outcome.
  if (letter) {
    const death = {
      error: typeof letter.error === 'string' ? letter.error : '',
      failures: Number(letter.failures) || 0,
    };
    return { ...view, letters, job: { ...facts, ...death, state: 'dead', letter: letter.letter } };
  }
  const head = sequence && group && letters ? await headOf(group, letters, signal) : undefined;
  const earlier = head === id ? undefined : head;
  const reason = reasonOf({ group, seesGroup: seesGroupOf(queue), earlier });
  const progress = status.state === 'running' ? status.progress : undefined;
  // The reason was read after the status, so it decides.
  const state = reason.kind === 'running' ? 'running' : reason.kind === 'backingOff' ? 'retrying' : 'waiting';
  return {
    ...view,
    letters,
    reason,
    job: { ...facts, state, progress, ...(earlier === undefined && { failures, error }) },
  };
}
