/** All scenarios, in the order in which they run and are listed. */

import type { Comparison } from '../engine/compare.ts';
import type { Scenario, Standalone } from '../engine/stage.ts';
import { archive } from './archive/index.ts';
import { client } from './client.ts';
import { compaction } from './compaction/index.ts';
import { failover } from './failover.ts';
import { firstViews } from './firstViews.ts';
import { million } from './million.ts';
import { ordinary } from './ordinary/contests.ts';
import { embedded } from './ordinary/embedded.ts';
import { overload } from './overload.ts';
import { presets } from './presets.ts';
import { inRegions } from './regions.ts';
import { memoryCap } from './shop/memoryCap.ts';
import { steady } from './shop/steady.ts';
import { streamTable } from './streams/manyStreams.ts';
import { timers } from './streams/timers.ts';
import { workflows } from './workflows/contests.ts';
import { stepsParent } from './workflows/parent.ts';
import { stepsParked } from './workflows/parked.ts';
import { workflowsWake } from './workflows/wake.ts';

export const scenarios: readonly (Comparison | Scenario | Standalone)[] = [
  ...presets.filter(({ isLong }) => !isLong),
  ...[failover, million],
  ...presets.filter(({ isLong }) => isLong),
  steady,
  ordinary,
  embedded,
  memoryCap,
  overload,
  client,
  compaction,
  inRegions,
  firstViews,
  streamTable,
  timers,
  workflows,
  workflowsWake,
  stepsParked,
  stepsParent,
  archive,
];
