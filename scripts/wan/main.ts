/**
 * `npm run wan`: runs the three nodes of `npm start` as if they were in three regions of the world. Their peer connections go
 * through simulated links in this process, which add the published round trip times. Client requests are not delayed.
 *
 * Everything else works as with `npm start`: the dashboard, fault injection with --chaos, and restarting a single node.
 */

import { runCluster } from '../../command/localCluster/main.ts';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { Cable } from './cable.ts';
import { seededRandom } from './chance.ts';
import { type WanOptions, type WanPlan, wanArgumentsOf, wanHelp, wanPlanOf } from './plan.ts';

/** Each link has its own random source, so that traffic on one link does not change the random numbers of another. */
export function cablesOf({ cables }: WanPlan, { jitterMs, lossPercent, seed }: WanOptions): readonly Cable[] {
  return cables.map(({ from, to, port, target, rttMs }) => {
    const cable = new Cable(from, to, port, target, seededRandom(`${seed} ${from} ${to}`));
    cable.impose({ delayMs: rttMs / 2, jitterMs, lossPart: lossPercent / 100 });
    return cable;
  });
}

async function main(): Promise<void> {
  const options = optionsOrExit('npm run wan', wanArgumentsOf(process.argv.slice(2)), wanHelp);
  const plan = wanPlanOf(options, process.env.LOG_DIR || 'logs');
  // A node started with --only uses the links of the process that runs the other nodes.
  const cables = options.cluster.only === null ? cablesOf(plan, options) : [];
  await runCluster(plan, options.cluster, {
    ports: cables.map(({ port }) => port),
    open: async () => {
      for (const cable of cables) await cable.open();
    },
  });
}

if (import.meta.main) await main();
