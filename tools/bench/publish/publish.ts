/**
 * `npm run bench -- --publish` and `--pages`. Each scenario runs in a process of its own, so that a crash or a hang loses only that
 * scenario. The result is saved after each one.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { type Command, sidesFor } from '../engine/commandLine.ts';
import type { Scenario } from '../engine/compare.ts';
import { describeMachine } from '../engine/machine.ts';
import { chartFile, chartOf } from './chart.ts';
import { faultsIn, pagesOf } from './pages.ts';
import {
  type Findings,
  findingsOf,
  nothingFound,
  type Saved,
  type SavedScenario,
  savedFile,
  savedText,
} from './saved.ts';

const root = join(import.meta.dirname, '../../../');
const script = join(import.meta.dirname, '../bench.ts');
const read = (file: string): string => readFileSync(join(root, file), 'utf8');
const say = (line: string): void => void process.stdout.write(`${line}\n`);
const complain = (line: string): void => void process.stderr.write(`npm run bench: ${line}\n`);

function commitOf(): string {
  const git = (...args: string[]): string => execFileSync('git', args, { cwd: root, encoding: 'utf8' }).trim();
  const changes = git('status', '--porcelain', '--untracked-files=no', '--', '*.ts', '*.tsx', 'package-lock.json');
  return `${git('rev-parse', '--short', 'HEAD')}${changes === '' ? '' : '-dirty'}`;
}

/** A scenario that takes this many times its expected duration is taken to hang. */
const patience = 3;

/** Runs the command in a process of its own. If that crashes, or is still running after `seconds`, the findings say so. */
export async function runInProcess(args: readonly string[], out: string, seconds: number): Promise<Findings> {
  mkdirSync(out, { recursive: true });
  const child = spawn(process.execPath, [script, ...args, '--out', out], { stdio: ['ignore', 'inherit', 'inherit'] });
  const interrupt = (): boolean => child.kill('SIGINT'); // It then stops its nodes and removes their data.
  const timers = [
    setTimeout(interrupt, seconds * 1000),
    setTimeout(() => child.kill('SIGKILL'), (seconds + 10) * 1000),
  ];
  process.once('exit', interrupt);
  const [code, signal] = await once(child, 'exit').finally(() => {
    process.off('exit', interrupt);
    for (const timer of timers) clearTimeout(timer);
  });
  const file = readdirSync(out).find((name) => name.endsWith('.json'));
  if (file !== undefined) return findingsOf(JSON.parse(readFileSync(join(out, file), 'utf8')));
  const why = child.killed
    ? `it did not finish within ${seconds} s`
    : `its process ended without a result (${signal ?? `exit code ${code}`})`;
  return { ...nothingFound, failures: [why] };
}

function write(folder: string, file: string, text: string): void {
  mkdirSync(dirname(join(folder, file)), { recursive: true });
  writeFileSync(join(folder, file), text);
  say(`wrote ${join(folder, file)}`);
}

/** Writes the pages of a result below a folder. Returns the exit code, which is 1 if a scenario has failed or is incomplete. */
export function writePages(saved: Saved = JSON.parse(read(savedFile)), folder = root): number {
  for (const [file, text] of Object.entries({ ...pagesOf(saved, read), [chartFile]: chartOf(saved) }))
    write(folder, file, text);
  const faults = faultsIn(saved);
  for (const { scenario, words } of faults) complain(`${scenario} failed: ${words}`);
  const failed = [...new Set(faults.map(({ scenario }) => scenario))];
  if (failed.length > 0) complain(`the pages say so. To measure again: npm run bench -- --publish --only ${failed}`);
  return failed.length > 0 ? 1 : 0;
}

/** Returns the exit code. A trial run changes no file of the project. */
export async function publish(chosen: readonly Scenario[], command: Command): Promise<number> {
  const { isQuick, systems, dir, out } = command;
  const missing = new Set(
    chosen.flatMap((scenario) => sidesFor(scenario, command)).flatMap(({ system }) => system.missing() ?? []),
  );
  if (missing.size > 0 && !isQuick) {
    for (const why of missing) complain(`nothing was measured: ${why}`);
    return 1;
  }

  const setting = { machine: describeMachine(dir), commit: commitOf() };
  const folder = join(out, `publish-${new Date().toISOString().slice(0, 19).replaceAll(':', '-')}`);
  const target = isQuick ? folder : root;
  const scenarios: Record<string, SavedScenario> = isQuick ? {} : JSON.parse(read(savedFile)).scenarios;
  for (const [i, { name, minutes }] of chosen.entries()) {
    const minutesLeft = chosen.slice(i).reduce((sum, each) => sum + each.minutes, 0);
    say(`[${i + 1}/${chosen.length}] ${name}${isQuick ? '' : `; about ${minutesLeft} min to go`}`);
    const began = new Date();
    const args = ['--only', name, '--systems', systems.join(), '--dir', dir, ...(isQuick ? ['--quick'] : [])];
    const findings = await runInProcess(args, join(folder, name), patience * 60 * minutes);
    const seconds = Math.round((Date.now() - began.getTime()) / 1000);
    scenarios[name] = { ...setting, began: began.toISOString(), seconds, ...findings };
    write(target, savedFile, savedText({ scenarios }));
  }
  say(`all samples are in ${folder}`);
  return writePages({ scenarios }, target);
}
