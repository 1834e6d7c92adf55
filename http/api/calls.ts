/** All calls of the API, in the order in which `/docs` shows them and their examples can be sent. Pure. */

import type { Call } from './call.ts';
import { chaosCalls } from './chaos.ts';
import * as claims from './claims.ts';
import { clusterCalls } from './cluster.ts';
import * as deadLetters from './deadLetters.ts';
import { descriptionCalls } from './description.ts';
import * as groups from './groups.ts';
import { healthCalls } from './health.ts';
import { getIncidents } from './incidents.ts';
import * as jobs from './jobs.ts';
import * as leases from './leases.ts';
import { messageCalls } from './messages.ts';
import { getMetrics } from './metrics.ts';
import * as queueControls from './queueControls.ts';
import * as queues from './queues.ts';
import * as restore from './restore.ts';
import { sessionCalls } from './session.ts';
import { inspectActors, openSocket, watchLive } from './sockets.ts';
import { streamCalls } from './streams.ts';
import * as workers from './workers.ts';

export const calls: readonly Call[] = [
  // Plain messages.
  ...messageCalls,
  // Named streams.
  ...streamCalls,
  openSocket,
  // Consumer groups.
  groups.putGroup,
  claims.claimMessages,
  claims.endClaimWait,
  leases.renewLease,
  leases.acknowledgeMessages,
  leases.failMessage,
  groups.getGroup,
  groups.listGroups,
  groups.pauseGroup,
  groups.resumeGroup,
  groups.retryStream,
  deadLetters.listDeadLetters,
  deadLetters.replayDeadLetters,
  deadLetters.discardDeadLetters,
  restore.restoreGroups,
  groups.deleteGroup,
  // Job queues.
  queueControls.putQueue,
  jobs.addJob,
  queues.getQueue,
  queues.listQueues,
  jobs.getJob,
  jobs.listJobs,
  jobs.countJobs,
  queues.getQueueActivity,
  workers.claimJob,
  workers.renewJob,
  workers.completeJob,
  workers.failJob,
  jobs.awaitJobs,
  jobs.retryJobs,
  jobs.cancelJobs,
  jobs.cancelJob,
  queueControls.pauseQueue,
  queueControls.resumeQueue,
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
