/** All calls of the API, in the order in which `/docs` shows them and their examples can be sent. Pure. */

import { batchCalls } from './batches.ts';
import type { Call } from './call.ts';
import { chaosCalls } from './chaos.ts';
import { claimCalls } from './claims.ts';
import { clusterCalls } from './cluster.ts';
import { deadLetterCalls } from './deadLetters.ts';
import { descriptionCalls } from './description.ts';
import { deleteGroup, groupCalls, putGroup } from './groups.ts';
import { healthCalls } from './health.ts';
import { getIncidents } from './incidents.ts';
import { addJob, jobActionCalls, jobCalls } from './jobs.ts';
import { leaseCalls } from './leases.ts';
import { messageCalls } from './messages.ts';
import { getMetrics } from './metrics.ts';
import { outputCalls } from './output.ts';
import { putQueue, queueControlCalls } from './queueControls.ts';
import { countRelatives, deleteQueue } from './queueDeletion.ts';
import { queueCalls } from './queues.ts';
import { restartJob } from './restart.ts';
import { restoreGroups } from './restore.ts';
import { sessionCalls } from './session.ts';
import { inspectActors, openSocket, watchLive } from './sockets.ts';
import { stepCalls } from './steps.ts';
import { streamCalls } from './streams.ts';
import { tenantCalls } from './tenants.ts';
import { endingCalls, runningCalls } from './workers.ts';

export const calls: readonly Call[] = [
  // Plain messages.
  ...messageCalls,
  // Named streams.
  ...streamCalls,
  openSocket,
  // Consumer groups.
  putGroup,
  ...claimCalls,
  ...leaseCalls,
  ...groupCalls,
  ...deadLetterCalls,
  restoreGroups,
  deleteGroup,
  // Job queues.
  putQueue,
  addJob,
  ...jobCalls,
  ...queueCalls,
  ...runningCalls,
  ...outputCalls,
  ...stepCalls,
  ...endingCalls,
  restartJob,
  ...jobActionCalls,
  ...batchCalls,
  ...queueControlCalls,
  ...tenantCalls,
  countRelatives,
  deleteQueue,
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
