/** The handlers of all calls. Every route that one of these files exports is served. */

import { calls } from '../api/calls.ts';
import * as chaos from './chaosRoutes.ts';
import * as cluster from './cluster/clusterRoutes.ts';
import * as incidents from './cluster/incidents.ts';
import * as status from './cluster/status.ts';
import * as groupLetters from './deadLetters/letterRoutes.ts';
import * as streamDeletion from './deletion/routes.ts';
import * as docs from './docs/page.ts';
import * as groupClaims from './groups/claimRoute.ts';
import * as groupListing from './groups/listing.ts';
import * as groupReceipts from './groups/receiptRoutes.ts';
import * as groupWrites from './groups/writes.ts';
import * as inspect from './live/inspectRoute.ts';
import * as live from './live/route.ts';
import * as appendRoute from './messages/appendRoute.ts';
import * as messageReads from './messages/reads.ts';
import * as messageWrites from './messages/writes.ts';
import * as metrics from './metrics/metrics.ts';
import * as jobActions from './queues/actions.ts';
import * as queueActivity from './queues/activity.ts';
import * as jobAdding from './queues/adding.ts';
import * as manyJobs from './queues/addMany.ts';
import * as jobBatches from './queues/batches.ts';
import * as queueControls from './queues/controls.ts';
import * as queueCounts from './queues/counts.ts';
import * as queueDeleting from './queues/deleting.ts';
import * as jobListing from './queues/listing.ts';
import * as jobOutcomes from './queues/outcomes.ts';
import * as jobOutput from './queues/output.ts';
import * as jobRelatives from './queues/relatives.ts';
import * as jobRestart from './queues/restart.ts';
import * as jobStatus from './queues/status.ts';
import * as jobSteps from './queues/steps.ts';
import * as tenants from './queues/tenants.ts';
import * as queueWorkers from './queues/workers.ts';
import * as groupRestore from './restore/restoreRoute.ts';
import { Route } from './routing/route.ts';
import * as session from './sessionRoutes.ts';
import * as socket from './socketRoutes.ts';
import * as streamLifetime from './streams/lifetime.ts';
import * as streamListing from './streams/listing.ts';
import * as streamReads from './streams/reads.ts';
import * as streamSchedules from './streams/schedules.ts';
import * as streamTimers from './streams/timers.ts';
import * as streamTransactions from './streams/transactions.ts';
import * as streamWrites from './streams/writes.ts';

const files: readonly object[] = [
  // Plain messages.
  appendRoute,
  messageReads,
  messageWrites,
  // Named streams.
  streamWrites,
  streamTransactions,
  streamReads,
  streamListing,
  streamTimers,
  streamSchedules,
  streamLifetime,
  streamDeletion,
  // Consumer groups.
  groupClaims,
  groupLetters,
  groupListing,
  groupReceipts,
  groupRestore,
  groupWrites,
  // Job queues.
  queueControls,
  tenants,
  queueWorkers,
  jobActions,
  queueActivity,
  jobAdding,
  manyJobs,
  jobBatches,
  queueCounts,
  queueDeleting,
  jobListing,
  jobOutcomes,
  jobOutput,
  jobStatus,
  jobSteps,
  jobRelatives,
  jobRestart,
  // The node.
  socket,
  status,
  cluster,
  incidents,
  live,
  inspect,
  session,
  metrics,
  docs,
  chaos,
];

const exported = files.flatMap((file) => Object.values(file)).filter((value) => value instanceof Route);

for (const { call } of exported)
  if (!calls.includes(call)) throw new Error(`the call ${call.id} has a route, but is not listed in api/calls.ts`);

/** One route for each call, in the order of the calls. */
export const routes: readonly Route[] = calls.map((call) => {
  const [route, second] = exported.filter((each) => each.call === call);
  if (!route || second) throw new Error(`the call ${call.id} needs exactly one route in the files of routes.ts`);
  return route;
});
