/**
 * `npm start`: runs a whole cluster on this machine, and reports on it in a few readable lines.
 *
 *   check the arguments and ports > prepare the folder > run the nodes (cluster.ts)
 *
 * Nothing is started or removed until the arguments are valid and all ports are free.
 */

import { neverWaitFor } from '../../server/logging/standardOutput.ts';
import { optionsOrExit } from '../shared/arguments.ts';
import { Cluster } from './cluster.ts';
import { prepareFolder, warningsOf } from './folder.ts';
import { argumentsOf, type ClusterOptions, help, type Plan, planOf } from './plan.ts';
import { takenPorts } from './ports.ts';

/** What has to run alongside the nodes, such as proxies on their links. */
export interface Surroundings {
  readonly ports: readonly number[];
  open(): Promise<void>;
}

/** Starts the cluster. The process exits when the cluster has stopped. */
export async function runCluster(plan: Plan, options: ClusterOptions, around?: Surroundings): Promise<void> {
  neverWaitFor(process.stdout, process.stderr);
  const taken = await takenPorts(plan, options, around?.ports ?? []);
  if (taken.length > 0) {
    process.stderr.write(`${taken.join('\n')}\n`);
    process.exit(1);
  }
  const prepared = prepareFolder(plan, options);
  if (prepared.kind === 'refused') {
    process.stderr.write(`${prepared.reason}\n`);
    process.exit(1);
  }
  const { say } = plan.launcher;
  for (const line of [...prepared.said, ...warningsOf(plan, options)]) say(line, 'notice', { text: line });
  process.stdout.on('error', () => {}); // The nodes must be stopped even if the terminal is gone.
  await around?.open();
  const cluster = new Cluster(plan, options);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => cluster.stop());
  cluster.start();
}

if (import.meta.main) {
  const options = optionsOrExit('npm start', argumentsOf(process.argv.slice(2)), help);
  await runCluster(planOf(options, process.env.LOG_DIR || 'logs'), options);
}
