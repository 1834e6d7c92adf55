/** All calls of the API, in the order in which `/docs` shows them and their examples can be sent. Pure. */
import type { Call } from './call.ts';
import * as jobs from './jobs.ts';
import * as queues from './queues.ts';
import { streamCalls } from './streams.ts';

export const calls: readonly Call[] = [
  // Plain messages.
  // Named streams.
  ...streamCalls,
  // Consumer groups.
  // Job queues.
  jobs.addJob,
  queues.getQueue,
  queues.listQueues,
  jobs.getJob,
  jobs.listJobs,
  jobs.countJobs,
  queues.getQueueActivity,
  jobs.awaitJobs,
  jobs.retryJobs,
  jobs.cancelJobs,
  jobs.cancelJob,
  // The node.
];

/** The calls that a node serves with chaos enabled or disabled. */
export const callsOf = (hasChaos: boolean): readonly Call[] =>
  calls.filter(({ topic }) => hasChaos || topic !== 'chaos');
