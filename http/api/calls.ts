/** All calls of the API, in the order in which `/docs` shows them and their examples can be sent. Pure. */

import type { Call } from './call.ts';
import { chaosCalls } from './chaos.ts';
import { clusterCalls } from './cluster.ts';
import { descriptionCalls } from './description.ts';
import { healthCalls } from './health.ts';
import { getIncidents } from './incidents.ts';
import * as jobs from './jobs.ts';
import { messageCalls } from './messages.ts';
import { getMetrics } from './metrics.ts';
import * as queues from './queues.ts';
import { sessionCalls } from './session.ts';
import { inspectActors, openSocket, watchLive } from './sockets.ts';
import { streamCalls } from './streams.ts';

export const calls: readonly Call[] = [
  // Plain messages.
  ...messageCalls,
  // Named streams.
  ...streamCalls,
  openSocket,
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
  ...healthCalls,
  ...clusterCalls,
  getIncidents,
  watchLive,
  inspectActors,
  ...sessionCalls,
  getMetrics,
  ...descriptionCalls,
  ...chaosCalls,
];

/** The calls that a node serves with chaos enabled or disabled. */
export const callsOf = (hasChaos: boolean): readonly Call[] =>
  calls.filter(({ topic }) => hasChaos || topic !== 'chaos');
