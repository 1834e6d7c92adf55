/**
 * All operations of this API. When you add a route, add its `Operation` to the list for its topic, or add a new list here.
 * test/http/docs/openapi.test.ts reports any that are missing.
 */

import { calls } from '../../api/calls.ts';
import { errorShape } from '../../api/errorShape.ts';
import { namedSchemasIn, type Properties } from '../../api/jsonSchema.ts';
import { operationOf } from './declared.ts';
import { groupDeletion, groupOperations } from './groups.ts';
import { controlOperations } from './jobControl.ts';
import { queueOperations } from './queues.ts';
import { schemas } from './schemas.ts';
import type { Operation } from './vocabulary.ts';

const undeclared: readonly Operation[] = [...groupOperations, ...controlOperations, groupDeletion, ...queueOperations];

const order: readonly string[] = [
  'appendMessage',
  'appendMessages',
  'appendStream',
  'listMessages',
  'getMessage',
  'getRelation',
  'createStream',
  'appendToStream',
  'appendToStreams',
  'readStream',
  'listStreams',
  'listTimers',
  'listSchedules',
  'changeStream',
  'truncateStream',
  'deleteStreams',
  'deleteStream',
  'openSocket',
  'putGroup',
  'claimMessages',
  'endClaimWait',
  'renewLease',
  'acknowledgeMessages',
  'failMessage',
  'getGroup',
  'listGroups',
  'pauseGroup',
  'resumeGroup',
  'retryStream',
  'listDeadLetters',
  'replayDeadLetters',
  'discardDeadLetters',
  'restoreGroups',
  'deleteGroup',
  'putQueue',
  'addJob',
  'getQueue',
  'listQueues',
  'getJob',
  'listJobs',
  'countJobs',
  'getQueueActivity',
  'claimJob',
  'renewJob',
  'completeJob',
  'failJob',
  'awaitJobs',
  'retryJobs',
  'cancelJobs',
  'cancelJob',
  'pauseQueue',
  'resumeQueue',
  'getHealth',
  'getLive',
  'getReady',
  'getLeader',
  'getState',
  'getLamportTime',
  'getCluster',
  'getArchiveProgress',
  'getSpaceAdvice',
  'patchCluster',
  'getIncidents',
  'watchLive',
  'inspectActors',
  'getSession',
  'postSession',
  'endSession',
  'getMetrics',
  'getDescription',
  'getDocs',
  'resetMetrics',
  'pauseNode',
  'cutLink',
  'reviveNode',
  'healFaults',
  'killNode',
];
const declared = calls.map(operationOf);
const operations = order.flatMap((id) => [...declared, ...undeclared].find((each) => each.id === id) ?? []);

export const schemasOf = (chaos: boolean): Properties => ({
  ...schemas,
  ...namedSchemasIn([schemas, errorShape, operationsOf(chaos)]),
});

/** The operations that a node serves with chaos enabled or disabled. */
export const operationsOf = (chaos: boolean): readonly Operation[] =>
  operations.filter((operation) => chaos || operation.chaos !== true);
