/**
 * Queues on log format 7, where the nodes know nothing of jobs, and the library joins a job's state from its streams. The same code
 * serves a queue that is not declared or not ready. This folder is frozen, and other code may import only this file.
 */
import { companionOf } from '../../../actors/protocol/jobs/names.ts';
import type { CallOptions, WorkerOptions } from '../../types.ts';
import { groupOf } from '../../workers/group.ts';
import type { GroupWork } from '../../workers/plan.ts';
import type { Ending } from '../answers.ts';
import type { QueueContext } from '../context.ts';
import type { Runner } from '../runner.ts';
import type { JobStatus } from '../types.ts';
import { noteDeath } from './deaths.ts';
import { JoinedJob } from './job.ts';
import { MessageRunner } from './runner.ts';

export interface Format7Job {
  outcome(options: CallOptions): Promise<Ending>;
  status(options: CallOptions): Promise<JobStatus>;
  progress(options: CallOptions): Promise<unknown>;
  cancel(options: CallOptions): Promise<boolean>;
}
export const format7Job = (context: QueueContext, id: string): Format7Job => new JoinedJob(context, id);

export interface Format7Worker {
  /** Handles a message of the queue's group that the nodes have not marked as a job. */
  readonly handle: GroupWork['handle'];
  /** The group NAME.dead, which must run for as long as the nodes do not record deaths. */
  readonly deaths: GroupWork;
}
export function format7Worker(
  context: QueueContext,
  runner: Runner,
  { leaseMs, worker }: Pick<WorkerOptions, 'leaseMs' | 'worker'>,
  isDeclared: () => boolean,
): Format7Worker {
  const { name } = context.layout;
  const messages = new MessageRunner(context, runner, isDeclared);
  const group = groupOf(context.source, name);
  return {
    handle: (message, lease) => messages.handle(message, lease),
    deaths: {
      group: companionOf(name),
      // This group never gives up on a letter, because the job's `result()` would wait for ever.
      options: { streams: `dead/${name}`, tries: 0, maxBackoffMs: 5_000, leaseMs, worker },
      isSingle: true,
      handle: (message, lease) => noteDeath(context, group, message, lease),
    },
  };
}
