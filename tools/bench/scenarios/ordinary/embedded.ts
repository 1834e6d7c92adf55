/**
 * Compares `openLog` with that of an earlier release: what a job costs at an ordinary rate, and what an idle log costs. Each side loads its
 * package's bundle, as a program does. The kept `openLog` lacks the workflows, so RELEASE_CHECKOUT must name a built checkout of that release.
 *
 * The idle log has a worker, and is measured for a minute after a minute without work. Wake-ups are the voluntary context switches of all
 * threads. Last, takeover.ts kills the owner of a shared folder that has 20,000 finished jobs, while one job runs.
 */
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { rowMaker } from '../../engine/book.ts';
import type { Application } from '../../engine/children.ts';
import {
  type Cluster,
  type Comparison,
  judgeRatio,
  keepsPace,
  record,
  recordWithRatios,
} from '../../engine/compare.ts';
import { VerdictBuilder } from '../../engine/own.ts';
import { type Bench, pause } from '../../engine/stage.ts';
import { cpuMs, wakeUps } from '../../engine/usage.ts';
import type { System } from '../../systems/systems.ts';
import { comparedRelease } from '../badDays/libraries.ts';
import type { Request, Timing } from './application.ts';
import { type Cost, costsOn, embeddedIn, fill, startApplication } from './contests.ts';
import { takeovers } from './takeover.ts';

const scenario = 'embedded';
export const sideNames = ['bundled openLog', `bundled openLog ${comparedRelease}`] as const;
const maxWakeUps = 5;
const rowOf = rowMaker(scenario, `${scenario} `);

const releaseCheckout = resolve(process.env.RELEASE_CHECKOUT ?? 'the release');
const isReleaseBuilt = (): boolean =>
  existsSync(join(releaseCheckout, 'dist', 'library', 'index.mjs')) &&
  JSON.parse(readFileSync(join(releaseCheckout, 'package.json'), 'utf8')).version === comparedRelease;

export const missingRelease = (): string | null =>
  isReleaseBuilt() ? null : `set RELEASE_CHECKOUT to a built checkout of ${comparedRelease}`;

const systems: readonly System[] = [
  embeddedIn(join(import.meta.dirname, '../../../../')),
  { ...embeddedIn(releaseCheckout), missing: missingRelease },
];

async function atOrdinaryRate(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  const runs: Cost[][] = [];
  while (runs.length < bench.wanted.runs) runs.push(await costsOn(process.execPath, bench, clusters));
  const rows = [
    ['cpuMs', rowOf('cpu', 'CPU time for a job', 'ms')],
    ['resultMs', rowOf('result', 'time to the result, p50', 'ms')],
  ] as const;
  for (const [part, row] of rows) {
    const samples = clusters.map((_, side) => runs.map((run) => run[side]![part]));
    recordWithRatios(bench, row, clusters, samples);
    judgeRatio(bench, row.id, sideNames, keepsPace('low'));
  }
}

/** The sides are idle at the same time, because they hardly disturb each other. V8 first needs a while to shrink its heaps. */
async function idleCostsOf({ wanted }: Bench, clusters: readonly Cluster[], hasWorkflow: boolean) {
  const seconds = wanted.isQuick ? 2 : 60;
  const applications: Application<Request, Timing[]>[] = [];
  const usage = () => applications.map(({ pid }) => ({ cpuMs: cpuMs(pid), wakeUps: wakeUps(pid) }));
  try {
    for (const cluster of clusters) applications.push(await startApplication(cluster, process.execPath));
    await Promise.all(applications.map(({ ask }) => ask({ count: 1, hasWorkflow })));
    await pause(1000 * seconds);
    const before = usage();
    await pause(1000 * seconds);
    return usage().map((after, side) => ({
      cpuMs: (after.cpuMs - before[side]!.cpuMs) / seconds,
      wakeUps: (after.wakeUps - before[side]!.wakeUps) / seconds,
    }));
  } finally {
    for (const { end } of applications) await end();
  }
}

async function whileIdle(bench: Bench, clusters: readonly Cluster[]): Promise<void> {
  for (const hasWorkflow of [false, true]) {
    const id = hasWorkflow ? 'idle workflow' : 'idle';
    const text = hasWorkflow ? 'idle, with a workflow and a schedule too' : 'idle, with a worker';
    const costs = await idleCostsOf(bench, clusters, hasWorkflow);
    const samplesOf = (part: 'cpuMs' | 'wakeUps'): number[][] => costs.map((cost) => [cost[part]]);
    const cpu = rowOf(`${id} cpu`, `${text}: CPU time`, 'ms/s');
    recordWithRatios(bench, cpu, clusters, samplesOf('cpuMs'));
    judgeRatio(bench, cpu.id, sideNames, keepsPace('low'));
    const waking = rowOf(`${id} wake-ups`, `${text}: wake-ups`, '/s');
    record(bench, waking, clusters, samplesOf('wakeUps'));
    const judge = new VerdictBuilder();
    const own = costs[0]!.wakeUps;
    judge.aim(waking.id, own, { most: maxWakeUps }, `${waking.words}: ${own.toFixed(1)}, target at most ${maxWakeUps}`);
    bench.book.verdicts.push(judge.verdict(scenario, sideNames[0]));
  }
}

const contests = {
  jobs: [
    { words: 'filling the queues', run: fill },
    { words: 'the ordinary rate', run: atOrdinaryRate },
  ],
  idle: [{ words: 'idle logs', run: whileIdle }],
  takeover: [{ words: 'killing the owner of a shared folder', run: takeovers }],
};

export const embedded: Comparison = {
  name: scenario,
  words: `openLog beside that of ${comparedRelease} in RELEASE_CHECKOUT: 25 jobs a second, an idle log, and a takeover`,
  isLong: true,
  rows: Object.keys(contests),
  sides: () => systems.map((system, i) => ({ name: sideNames[i]!, system, way: '', skipsWarmUp: true })),
  contests: ({ rows }) => Object.entries(contests).flatMap(([row, own]) => (!rows || rows.includes(row) ? own : [])),
};
