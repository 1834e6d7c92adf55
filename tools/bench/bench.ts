/**
 * `npm run bench`: compares this log's speed with other systems, all with the same load generator.
 *
 *   npm run bench -- --help
 *
 * It writes a JSON file with every sample to `results/`. If a scenario fails, that is reported and the others still
 * run. Ctrl-C stops all the processes that were started here.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { optionsOrExit } from '../../command/shared/arguments.ts';
import { SampleStore } from './engine/book.ts';
import { type Choice, type Command, parseBenchArgs, settingsFor, sidesFor, usage } from './engine/commandLine.ts';
import { compare, type Scenario } from './engine/compare.ts';
import { describeMachine } from './engine/machine.ts';
import { settleDisk } from './engine/stage.ts';
import { tableOf } from './engine/table.ts';
import { publish, writePages } from './publish/publish.ts';
import { comparedRelease } from './scenarios/badDays/libraries.ts';
import { scenarios } from './scenarios/index.ts';
import { rivalSystems } from './systems/registry.ts';

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

const choice: Choice = { scenarios, rivals: rivalSystems.map(({ name }) => name), release: comparedRelease };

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

async function runScenario(scenario: Scenario, command: Command, book: SampleStore): Promise<void> {
  const wanted = settingsFor(scenario, command);
  const chosen = sidesFor(scenario, command);
  for (const sides of scenario.isSerial ? chosen.map((side) => [side]) : [chosen]) {
    say(`${scenario.name}: ${sides.map(({ name }) => name).join(', ')}`);
    settleDisk();
    await inFolder(command.dir, (folder) =>
      compare({ scenario: scenario.name, wanted, book, folder, say }, sides, scenario.contests(wanted)),
    );
  }
}

async function measure(chosen: readonly Scenario[], command: Command): Promise<number> {
  const began = new Date().toISOString();
  const book = new SampleStore();
  for (const scenario of chosen) await runScenario(scenario, command, book);
  const result = { began, command, machine: describeMachine(command.dir), ...book.measured() };
  const path = join(command.out, `bench-${began.slice(0, 19).replaceAll(':', '-')}.json`);
  writeFileSync(path, `${JSON.stringify(result, null, 1)}\n`);
  say(`\n${tableOf(result)}\n`);
  for (const { system, scenario, words } of result.failures) say(`failed: ${scenario} (${system}): ${words}`);
  say(path);
  return result.failures.length === 0 ? 0 : 1;
}

/** Returns the exit code. */
async function main(): Promise<number> {
  const given = optionsOrExit('npm run bench', parseBenchArgs(process.argv.slice(2), choice), usage(choice));
  const command = { ...given, dir: resolve(given.dir), out: resolve(given.out) };
  const chosen = scenarios.filter(({ name }) => command.scenarios.includes(name));
  if (command.action === 'pages') return writePages();
  if (command.action === 'list') {
    for (const { name, words, minutes, rows } of chosen)
      say(`${name.padEnd(16)} ${words} (${minutes} min)${rows ? `; rows: ${rows.join(', ')}` : ''}`);
    return 0;
  }
  try {
    for (const folder of [command.out, command.dir]) mkdirSync(folder, { recursive: true });
  } catch (error) {
    process.stderr.write(`npm run bench: cannot create the results folder: ${(error as Error).message}\n`);
    return 2;
  }
  return command.action === 'publish' ? publish(chosen, command) : measure(chosen, command);
}

process.exitCode = await main();
