/** All scenarios, in the order in which they run and are listed. */
import type { Scenario } from '../engine/compare.ts';
import { badDayScenario } from './badDays/index.ts';
import { scaledScenarios } from './badDays/scale/index.ts';
import { compaction } from './compaction.ts';
import { failover } from './failover.ts';
import { million } from './million.ts';
import { ordinary } from './ordinary/contests.ts';
import { embedded } from './ordinary/embedded.ts';
import { overload } from './overload.ts';
import { versusBatches, versusDelivery, versusSingle } from './plainLog.ts';
import { inRegions } from './regions.ts';
import { application } from './shop/application.ts';
import { memoryCap } from './shop/memoryCap.ts';
import { queueComparison } from './shop/queueComparison.ts';
import { streamAppends } from './streamAppends.ts';
import { workflows } from './workflows/contests.ts';

export const scenarios: readonly Scenario[] = [
  queueComparison,
  ordinary,
  ...scaledScenarios,
  badDayScenario,
  embedded,
  memoryCap,
  compaction,
  workflows,
  failover,
  application,
  versusSingle,
  versusBatches,
  versusDelivery,
  million,
  streamAppends,
  overload,
  inRegions,
];
