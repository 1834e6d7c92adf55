/**
 * `npm run bench`: compares this log's speed with other systems and with the machine's limits, all with the same load generator.
 *
 *   npm run bench -- --help
 *
 * It writes a chart, and a JSON file with every sample, to `results/`. If a scenario fails, that is reported and the others still
 * run. Ctrl-C stops all the processes that were started here.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { optionsOrExit } from '../../scripts/arguments.ts';
import { aims } from './aims.ts';
import { archive } from './archive/index.ts';
import { SampleStore } from './book.ts';
import { catchUp } from './catchUp.ts';
import { changeover } from './changeover.ts';
import { client } from './client.ts';
import { type BenchOptions, type Choice, parseBenchArgs, usage } from './commandLine.ts';
import { follower } from './follower.ts';
import { groupScenarios } from './groups/index.ts';
import { keep } from './keep.ts';
import { keyed } from './keyed.ts';
import { learner } from './learner.ts';
import { longScenarios } from './longScenarios.ts';
import { machineOf } from './machine.ts';
import { firstViews, page } from './page.ts';
import { pictureOf } from './picture.ts';
import { profile } from './profile.ts';
import { steps } from './publish/plan.ts';
import { publish, writePages } from './publish/publish.ts';
import { readers } from './readers.ts';
import { inRegions } from './regions.ts';
import { comparedSystems, systemOf } from './registry.ts';
import type { BenchResult } from './result.ts';
import { limits, shortScenarios } from './scenarios.ts';
import { type Run, type Scenario, settleDisk } from './stage.ts';
import { strangers } from './strangers.ts';
import { streamScenarios } from './streams/index.ts';
import type { System } from './systems.ts';
import { tableOf } from './table.ts';
import { tls } from './tls.ts';
import { versusScenarios } from './versus.ts';
import { viewers } from './viewers.ts';
import { voters } from './voters.ts';
import { wan } from './wan.ts';
import { way } from './way.ts';

/** Scenarios that choose their own systems. */
const ownScenarios = [
  ...versusScenarios,
  aims,
  wan,
  inRegions,
  profile,
  way,
  viewers,
  page,
  firstViews,
  follower,
  readers,
  tls,
  strangers,
  changeover,
  ...streamScenarios,
  ...groupScenarios,
  archive,
];

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const scenarios: readonly Scenario[] = [
  ...shortScenarios,
  ...longScenarios,
  keyed,
  client,
  learner,
  voters,
  keep,
  catchUp,
];
const choice: Choice = {
  scenarios: [
    ...shortScenarios,
    limits,
    ...longScenarios,
    keyed,
    client,
    learner,
    voters,
    keep,
    catchUp,
    ...ownScenarios,
  ],
  systems: comparedSystems.map(({ name }) => name),
  published: steps.map(({ scenario }) => scenario),
};

/** Runs `use` in a temporary folder that is always removed, even if the process exits. */
async function inFolder<T>(parent: string, use: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(parent, 'bench-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  process.once('exit', remove);
  try {
    return await use(folder);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

interface Bench {
  readonly wanted: BenchOptions;
  readonly book: SampleStore;
  readonly records: Map<string, BenchResult['systems'][number]>;
}

/** Starts a system, runs one scenario on it, and always stops it afterwards. */
async function staged({ wanted, book, records }: Bench, system: System, scenario: string, run: Run) {
  say(`${scenario}: ${system.name}`);
  settleDisk();
  try {
    await inFolder(wanted.dir, async (folder) => {
      const running = await system.start(folder);
      try {
        const { version, settings } = running;
        const ways = system.ways.map(({ name, words }) => ({ name, words }));
        records.set(system.name, { name: system.name, version, settings, ackMeans: system.ackMeans, ways });
        await run({ system, running, wanted, book, folder, say });
      } finally {
        await running.stop();
      }
    });
  } catch (error) {
    const words = (error as Error).message;
    book.failures.push({ scenario, system: system.name, words });
    say(`    failed: ${words}`);
  }
}

async function runAll(bench: Bench, missing: ReadonlyMap<string, string>): Promise<void> {
  const { wanted, book } = bench;
  for (const scenario of scenarios.filter(({ name }) => wanted.scenarios.includes(name))) {
    for (const system of wanted.systems.map(systemOf)) {
      if (missing.has(system.name)) continue;
      const unfit = scenario.unfit(system);
      if (unfit !== null) {
        say(`${scenario.name}: ${system.name} ${unfit}`);
        continue;
      }
      const runs = 'run' in scenario ? [scenario.run] : scenario.runsOf(wanted);
      for (const run of runs) await staged(bench, system, scenario.name, run);
    }
  }
  for (const { name, systems, run } of ownScenarios.filter((each) => wanted.scenarios.includes(each.name)))
    for (const system of systems) await staged(bench, system, name, run);
  if (!wanted.scenarios.includes(limits.name)) return;
  for (const system of limits.systems) await staged(bench, system, limits.name, limits.runServer);
  say('limits: disk');
  await inFolder(wanted.dir, (folder) => limits.runDisk({ book, wanted, folder, say }));
}

async function measure(wanted: BenchOptions): Promise<number> {
  const began = new Date();
  for (const folder of [wanted.out, wanted.dir]) {
    try {
      mkdirSync(folder, { recursive: true });
    } catch (error) {
      process.stderr.write(`npm run bench: cannot create the results folder: ${(error as Error).message}\n`);
      return 2;
    }
  }
  const machine = machineOf(wanted.dir);
  const missing = new Map<string, string>();
  for (const name of wanted.systems) {
    const why = systemOf(name).missing();
    if (why === null) continue;
    missing.set(name, why);
    say(`${name} is skipped: ${why}`);
  }
  const book = new SampleStore();
  const records: Bench['records'] = new Map();
  await runAll({ wanted, book, records }, missing);
  const result: BenchResult = {
    began: began.toISOString(),
    seconds: Math.round((Date.now() - began.getTime()) / 1000),
    wanted: { ...wanted, dir: '', out: '' },
    machine,
    systems: [...records.values()],
    limits: limits.names,
    missing: Object.fromEntries(missing),
    ...book.measured(),
  };
  const path = join(wanted.out, `bench-${result.began.slice(0, 19).replaceAll(':', '-')}`);
  writeFileSync(`${path}.json`, `${JSON.stringify(result, null, 1)}\n`);
  if (result.figures.length > 0) writeFileSync(`${path}.svg`, pictureOf(result));
  say(`\n${tableOf(result)}\n`);
  for (const { system, scenario, words } of result.failures) say(`failed: ${scenario} (${system}): ${words}`);
  for (const { system, scenario, held, lines } of result.verdicts)
    say(`${scenario} (${system}): ${held ? 'held' : 'NOT HELD'}\n${lines.map((line) => `  ${line}`).join('\n')}`);
  say(`${path}.json`);
  return result.failures.length === 0 && result.verdicts.every(({ held }) => held) ? 0 : 1;
}

async function main(): Promise<void> {
  const wanted = optionsOrExit('npm run bench', parseBenchArgs(process.argv.slice(2), choice), usage(choice));
  if (wanted === 'list')
    for (const { name, words, isLong } of choice.scenarios)
      say(`${name.padEnd(18)} ${words}${isLong ? ' (long)' : ''}`);
  else if (wanted === 'pages') process.exitCode = writePages();
  else {
    const folders = { dir: resolve(wanted.dir), out: resolve(wanted.out) };
    process.exitCode = await ('isTrial' in wanted
      ? publish({ ...wanted, ...folders })
      : measure({ ...wanted, ...folders }));
  }
}

await main();
