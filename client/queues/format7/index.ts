/**
 * Queues on log format 7, where the nodes know nothing of jobs, and the library joins a job's state from its streams. The same code
 * serves a queue that is not declared or not ready. This folder is frozen, and other code may import only this file and worker.ts.
 */
import type { CallOptions } from '../../types.ts';
import type { QueueContext } from '../context.ts';
import type { Ending } from '../ending.ts';
import type { JobStatus } from '../types.ts';
import { JoinedJob } from './job.ts';

export interface Format7Job {
  outcome(options: CallOptions): Promise<Ending>;
  status(options: CallOptions): Promise<JobStatus>;
  progress(options: CallOptions): Promise<unknown>;
  cancel(options: CallOptions): Promise<boolean>;
}
export const format7Job = (context: QueueContext, id: string): Format7Job => new JoinedJob(context, id);
