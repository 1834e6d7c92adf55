/**
 * `npm run bench`: compares this log's speed with other systems, all with the same load generator.
 *
 *   npm run bench -- --help
 *
 * It writes a chart, and a JSON file with every sample, to `results/`. If a scenario fails, that is reported and the others still
 * run. Ctrl-C stops all the processes that were started here.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { SampleStore } from './engine/book.ts';
import { type BenchOptions, type Choice, parseBenchArgs, usage } from './engine/commandLine.ts';
import { compare } from './engine/compare.ts';
import { machineOf } from './engine/machine.ts';
import { pictureOf } from './engine/picture.ts';
import type { BenchResult } from './engine/result.ts';
import { type Bench, type Run, settleDisk } from './engine/stage.ts';
import { tableOf } from './engine/table.ts';
import { allSteps } from './publish/plan.ts';
import { publish, writePages } from './publish/publish.ts';
import { scenarios } from './scenarios/index.ts';
import { comparedSystems, isLog, systemOf } from './systems/registry.ts';
import type { System } from './systems/systems.ts';

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const choice: Choice = {
  scenarios,
  systems: comparedSystems.map(({ name }) => name),
  published: allSteps.map(({ scenario }) => scenario),
};

/** Runs `use` in a temporary folder that is always removed, even if the process exits. */
async function inFolder<T>(parent: string, use: (folder: string) => Promise<T>): Promise<T> {
  const folder = mkdtempSync(join(parent, 'bench-'));
  const removeOnce = (): void => rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  // A server's helper process may still create a file, and the retries of `rmSync` do not list the folder again.
  const remove = (): void => {
    try {
      removeOnce();
    } catch {
      removeOnce();
    }
  };
  process.once('exit', remove);
  try {
    return await use(folder);
  } finally {
    process.off('exit', remove);
    remove();
  }
}

/** Starts a system, runs one scenario on it, and always stops it afterwards. */
async function staged(bench: Bench, system: System, run: Run): Promise<void> {
  const running = await system.start(bench.folder);
  try {
    bench.book.describe(system.name, system, running);
    await run({ ...bench, system, running });
  } finally {
    await running.stop();
  }
}

async function runAll(wanted: BenchOptions, book: SampleStore): Promise<void> {
  const attempt = async (scenario: string, system: string, run: (bench: Bench) => Promise<void>): Promise<void> => {
    say(`${scenario}: ${system}`);
    settleDisk();
    await inFolder(wanted.dir, (folder) => run({ scenario, wanted, book, folder, say })).catch(({ message }: Error) => {
      book.failures.push({ scenario, system, words: message });
      say(`    failed: ${message}`);
    });
  };
  for (const scenario of scenarios.filter(({ name }) => wanted.scenarios.includes(name))) {
    if ('parts' in scenario) {
      for (const { name, run } of scenario.parts(wanted)) await attempt(scenario.name, name, run);
      continue;
    }
    if ('sides' in scenario) {
      const sides = scenario.sides(wanted);
      const names = sides.map(({ name }) => name).join(', ');
      await attempt(scenario.name, names, (bench) => compare(bench, sides, scenario.contests(wanted)));
      continue;
    }
    const installed = wanted.systems.map(systemOf).filter((each) => each.missing() === null);
    for (const system of scenario.systems ?? installed.filter(scenario.accepts ?? isLog))
      for (const run of 'run' in scenario ? [scenario.run] : scenario.runsOf(wanted))
        await attempt(scenario.name, system.name, (bench) => staged(bench, system, run));
  }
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
  await runAll(wanted, book);
  const result: BenchResult = {
    began: began.toISOString(),
    seconds: Math.round((Date.now() - began.getTime()) / 1000),
    wanted: { ...wanted, dir: '', out: '' },
    machine,
    systems: [...book.systems.values()],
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
    for (const { name, words, isLong, rows } of choice.scenarios)
      say(`${name.padEnd(21)} ${words}${isLong ? ' (long)' : ''}${rows ? `; rows: ${rows.join(', ')}` : ''}`);
  else if (wanted === 'pages') process.exitCode = writePages();
  else {
    const folders = { dir: resolve(wanted.dir), out: resolve(wanted.out) };
    process.exitCode = await ('isTrial' in wanted
      ? publish({ ...wanted, ...folders })
      : measure({ ...wanted, ...folders }));
  }
}

await main();
