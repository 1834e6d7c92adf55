/**
 * `npm run experiment`: measures a cluster, reports whether the guarantees held, and saves samples, statistics and charts.
 *
 *   arguments > a cluster > each experiment: measure, judge, save, draw > summary and table
 *
 * However the run ends, a temporary cluster is stopped and an existing one is healed (cluster.ts).
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { causality } from './causality.ts';
import { withCleanup } from './cleanup.ts';
import { type Cluster, checkChaos, clusterAt, leaderOf, settled, startCluster, Unusable } from './cluster.ts';
import { parseCommandLine, usage, type Wanted } from './commandLine.ts';
import { concurrency } from './concurrency.ts';
import { durability } from './durability.ts';
import type { Measure } from './experiment.ts';
import { savePictures, saveRun, stemOf } from './files.ts';
import { latency } from './latency.ts';
import { leaderFailure } from './leaderFailure.ts';
import { machine, version } from './machine.ts';
import { partition } from './partition.ts';
import { picturesOf } from './pictures/draw.ts';
import { publish, showTable, summarise } from './publish.ts';
import type { ExperimentName, GuaranteeCheck, Run } from './results.ts';
import { type Say, sayOn } from './say.ts';
import { ms } from './statistics.ts';

const measures: { readonly [Name in ExperimentName]: Measure<Name> } = {
  concurrency,
  'leader-failure': leaderFailure,
  latency,
  partition,
  durability,
  causality,
};
const needsChaos: ReadonlySet<ExperimentName> = new Set(['leader-failure', 'partition', 'durability']);
const settleWithinMs = 30_000;

const stallMsWorthTelling = 50;
const stalled = (stallMs: number): string =>
  `  note    the measuring process stood still for up to ${Math.round(stallMs)} ms: this machine is busy, and times may be too long`;
const verdict = ({ promise, held, detail }: GuaranteeCheck): string =>
  `  ${held ? 'ok    ' : 'FAILED'}  ${promise}: ${detail}`;

async function run(name: ExperimentName, cluster: Cluster, wanted: Wanted, say: Say): Promise<Run> {
  const measure = measures[name] as Measure<ExperimentName>;
  const began = new Date();
  const startedAt = performance.now();
  const now = (): number => performance.now() - startedAt;
  const leader = await leaderOf(cluster);
  const before = machine();
  const stalls = monitorEventLoopDelay({ resolution: 5 });
  stalls.enable();
  const { promises, ...measured } = await measure({
    cluster,
    now,
    name: `${name} ${began.toISOString()}`,
    settings: wanted.settings,
    say,
  });
  stalls.disable();
  const nodes = cluster.nodes.map(({ id, url }) => ({ id, url, region: cluster.regions.get(id) ?? null }));
  return {
    format: 1,
    experiment: name,
    label: wanted.label,
    began: began.toISOString(),
    durationMs: Math.round(now()),
    stallMsMax: ms(stalls.max / 1e6),
    command: `npm run experiment -- ${process.argv.slice(2).join(' ')}`,
    version: version(),
    machine: before,
    cluster: { nodes, leader, own: cluster.own, links: cluster.links },
    ...measured,
    promises,
    held: promises.every(({ held }) => held),
  } as Run;
}

async function runAll(wanted: Wanted, say: Say): Promise<boolean> {
  const { urls, label, experiments, out, language } = wanted;
  if (urls.length === 0) say.line(`starting ${wanted.nodes} nodes${wanted.wan ? ' in three regions' : ''} …`);
  const token = process.env.API_TOKEN || undefined;
  let held = true;
  await withCleanup(async (atEnd) => {
    const coming = urls.length === 0 ? startCluster(wanted) : clusterAt(urls, label, token);
    atEnd(async () => (await coming).end());
    const cluster = await coming;
    if (experiments.some((name) => needsChaos.has(name))) await checkChaos(cluster);
    for (const name of experiments) {
      if ((await settled(cluster, settleWithinMs)) === null) {
        throw new Unusable('the nodes are not all healthy under one leader: see GET /health of each');
      }
      say.line(`\n${name}`);
      const done = await run(name, cluster, wanted, say);
      for (const promise of done.promises) say.line(verdict(promise));
      if (done.stallMsMax > stallMsWorthTelling) say.line(stalled(done.stallMsMax));
      saveRun(out, stemOf(done), done); // Save before drawing, because the samples cannot be recreated.
      savePictures(out, stemOf(done), picturesOf(done, language));
      say.line(`  ${out}/${stemOf(done)}*`);
      held &&= done.held;
    }
  });
  say.line('');
  showTable(summarise(out), say);
  return held;
}

async function main(): Promise<number> {
  const task = optionsOrExit('npm run experiment', parseCommandLine(process.argv.slice(2)), usage);
  const say = sayOn(process.stdout);
  if (task.kind === 'run') return (await runAll(task.wanted, say)) ? 0 : 1;
  if (task.kind === 'table') showTable(summarise(task.shown.out), say);
  else publish(task.shown, say);
  return 0;
}

if (import.meta.main) {
  process.stdout.on('error', () => {}); // Keep running if the reader of our output has gone.
  try {
    process.exitCode = await main();
  } catch (error) {
    if (!(error instanceof Unusable)) throw error;
    // The clients of an experiment that failed midway would keep this process alive.
    process.stderr.write(`npm run experiment: ${error.message}\n`, () => process.exit(2));
  }
}
