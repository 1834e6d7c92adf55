/** All scenarios, in the order in which they run and are listed. */
import { archive } from './archive/index.ts';
import { catchUp } from './catchUp.ts';
import { changeover } from './changeover.ts';
import { client } from './client.ts';
import { compaction } from './compaction/index.ts';
import type { Comparison } from './comparison/compare.ts';
import { presets } from './comparison/presets.ts';
import { failover } from './failover.ts';
import { groupFailover } from './groups/failover.ts';
import { replicaStart } from './groups/replicaStart.ts';
import { groupWake } from './groups/wake.ts';
import { keep } from './keep.ts';
import { keyed } from './keyed.ts';
import { learner } from './learner.ts';
import { longScenarios } from './longScenarios.ts';
import { million } from './million.ts';
import { coldAndWarm } from './ordinary/coldAndWarm.ts';
import { ordinary } from './ordinary/contests.ts';
import { embedded } from './ordinary/embedded.ts';
import { firstViews, page } from './page.ts';
import { profile } from './profile.ts';
import { inRegions } from './regions.ts';
import { releaseTimes } from './release/times.ts';
import { besideIdleQueues } from './shop/idleQueues.ts';
import { memoryCap } from './shop/memoryCap.ts';
import { orderedAdds } from './shop/orderedAdds.ts';
import { steady } from './shop/steady.ts';
import type { Scenario, Standalone } from './stage.ts';
import { strangers } from './strangers.ts';
import { streamCold } from './streams/coldRead.ts';
import { streamReaders } from './streams/liveReaders.ts';
import { streamTable } from './streams/manyStreams.ts';
import { timers } from './streams/timers.ts';
import { viewers } from './viewers.ts';
import { voters } from './voters.ts';
import { wan } from './wan.ts';
import { workflows } from './workflows/contests.ts';
import { stepsParent } from './workflows/parent.ts';
import { stepsParked } from './workflows/parked.ts';
import { workflowsWake } from './workflows/wake.ts';

export const scenarios: readonly (Comparison | Scenario | Standalone)[] = [
  ...presets.filter(({ isLong }) => !isLong),
  ...[failover, million],
  ...presets.filter(({ isLong }) => isLong),
  steady,
  orderedAdds,
  ordinary,
  coldAndWarm,
  embedded,
  memoryCap,
  besideIdleQueues,
  releaseTimes,
  ...longScenarios,
  ...[keyed, client, learner, voters, keep, compaction, catchUp, wan, inRegions, profile, strangers, changeover],
  ...[viewers, page, firstViews],
  ...[
    streamCold,
    streamReaders,
    streamTable,
    timers,
    groupWake,
    replicaStart,
    groupFailover,
    workflows,
    workflowsWake,
    stepsParked,
    stepsParent,
    archive,
  ],
];
