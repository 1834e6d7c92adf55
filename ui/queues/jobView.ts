/** Reads what the page of a job shows. The nodes decide the job's state, and its group only adds details to the reason. */

import { streamOf } from '../../database/schema/jobNames.ts';
import { call } from '../api.ts';
import { reasonOfJob, type ShownJob } from './jobs.ts';
import { type JobView, nextJobIn, standingIn } from './reads.ts';
import { seesGroupOf } from './streams.ts';

export async function viewOf(queue: string, id: string, signal: AbortSignal): Promise<JobView> {
  const input = { params: { name: queue }, query: { id, value: true }, signal };
  const job: ShownJob = await call('GET /v1/queues/:name/job', input).catch((error) => {
    if (error.code === 'JOB_NOT_FOUND') return { state: 'unknown' } as const;
    throw error;
  });
  if (!['waiting', 'running', 'retrying'].includes(job.state)) return { job };
  const stream = deliveringStreamOf(queue, id, job);
  const group = await standingIn(queue, stream, signal);
  const head = group && job.waits_for === 'sequence' ? await nextJobIn(group, stream, signal) : undefined;
  const earlier = head === id ? undefined : head;
  return { job, stream, group, reason: reasonOfJob(job, { group, seesGroup: seesGroupOf(queue), earlier }) };
}

function deliveringStreamOf(queue: string, id: string, { sequence, schedule }: ShownJob): string {
  if (schedule) return streamOf(queue, schedule, 'schedules');
  return sequence ? streamOf(queue, sequence, 'sequences') : streamOf(queue, id);
}
