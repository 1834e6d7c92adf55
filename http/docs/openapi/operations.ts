/**
 * All operations of this API. When you add a route, add its `Operation` to the list for its topic, or add a new list here.
 * test/http/docs/openapi.test.ts reports any that are missing.
 */
import { chaosOperations } from './chaos.ts';
import { clusterOperations } from './cluster.ts';
import { descriptionOperations } from './description.ts';
import { groupDeletion, groupOperations } from './groups.ts';
import { incidentOperations } from './incidents.ts';
import { controlOperations } from './jobControl.ts';
import { liveOperations, socketOperation } from './live.ts';
import { metricsOperations } from './metrics.ts';
import { queueOperations } from './queues.ts';
import { readOperations } from './reads.ts';
import { sessionOperations } from './session.ts';
import { statusOperations } from './status.ts';
import { streamOperations } from './streams.ts';
import type { Operation } from './vocabulary.ts';
import { writeOperations } from './writes.ts';

const operations: readonly Operation[] = [
  ...writeOperations,
  ...readOperations,
  ...streamOperations,
  socketOperation,
  ...groupOperations,
  ...controlOperations,
  groupDeletion,
  ...queueOperations,
  ...statusOperations,
  ...clusterOperations,
  ...incidentOperations,
  ...liveOperations,
  ...sessionOperations,
  ...metricsOperations,
  ...descriptionOperations,
  ...chaosOperations,
];

/** The operations that a node serves with chaos enabled or disabled. */
export const operationsOf = (chaos: boolean): readonly Operation[] =>
  operations.filter((operation) => chaos || operation.chaos !== true);
