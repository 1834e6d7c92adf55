/** The scenarios that check the speed targets of consumer groups and replicated state. */
import { groupFailover } from './failover.ts';
import { replicaStart } from './replicaStart.ts';
import { groupThroughput } from './throughput.ts';
import { groupWake } from './wake.ts';

/** `group-failover` comes last, because it leaves a node dead, and the smoke test runs all of them on one cluster. */
export const groupScenarios = [groupThroughput, groupWake, replicaStart, groupFailover];
