/**
 * `npm run bench -- --publish` and `--pages`. Each scenario runs in a process of its own, so that a crash or a hang loses only that
 * scenario. The result is saved after each one.
 */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { PublishOptions } from '../engine/commandLine.ts';
import { machineOf } from '../engine/machine.ts';
import type { BenchResult } from '../engine/result.ts';
import { missingRelease } from '../scenarios/ordinary/embedded.ts';
import { commandPath } from '../systems/peers/servers.ts';
import { systemOf } from '../systems/registry.ts';
import { chartFile, chartOf } from './chart.ts';
import { faultsIn, pagesOf } from './pages.ts';
import { allSteps, optionsOf, overrideWords, runSteps, type Step, steps } from './plan.ts';
import { type Findings, findingsOf, nothingFound, type Saved, savedFile, savedText } from './saved.ts';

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

function whyMissing(name: string): string | null {
  if (name === 'release checkout') return missingRelease();
  if (name !== 'weed' && name !== 'chromium') return systemOf(name).missing();
  return commandPath(name) === undefined ? `${name} is not on the PATH` : null;
}

async function runInProcess(args: readonly string[], out: string, seconds: number): Promise<Findings | undefined> {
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
  if (file !== undefined) return findingsOf(JSON.parse(readFileSync(join(out, file), 'utf8')) as BenchResult);
  if (child.killed) return undefined;
  throw new Error(`its process ended without a result (${signal ?? `exit code ${code}`})`);
}

/** Rewrites the pages from the saved result. Returns the exit code, which is 1 if that result is incomplete. */
export function writePages(): number {
  if (!existsSync(join(root, savedFile))) {
    complain(`${savedFile} does not exist. Create it with --publish.`);
    return 1;
  }
  const saved = JSON.parse(read(savedFile)) as Saved;
  for (const [file, text] of Object.entries({ ...pagesOf(saved, read), [chartFile]: chartOf(saved) })) {
    writeFileSync(join(root, file), text);
    say(`wrote ${file}`);
  }
  for (const { scenario, isOptional } of steps)
    if (isOptional && !saved.scenarios[scenario]) say(`${scenario} was left out. Add it: --publish --only ${scenario}`);
  const faults = faultsIn(saved);
  for (const { scenario, words } of faults) complain(`${scenario} failed: ${words}`);
  const failed = [...new Set(faults.map(({ scenario }) => scenario))];
  if (failed.length > 0) complain(`the pages say so. To measure again: npm run bench -- --publish --only ${failed}`);
  return failed.length > 0 ? 1 : 0;
}

/** Returns the exit code. A check that does not hold is a result like any other, and does not change it. */
export async function publish({ only, isTrial, overrides, dir, out }: PublishOptions): Promise<number> {
  const chosen = only ? allSteps.filter(({ scenario }) => only.includes(scenario)) : steps;
  const missing = [...new Set(chosen.flatMap(({ needs = [] }) => needs))].flatMap((name) => whyMissing(name) ?? []);
  for (const why of missing) complain(`nothing was measured: ${why}`);
  if (missing.length > 0) return 1;

  mkdirSync(dir, { recursive: true });
  const [commit, beganAt] = [commitOf(), Date.now()];
  const folder = join(out, `publish-${new Date(beganAt).toISOString().slice(0, 19).replaceAll(':', '-')}`);
  const earlier = only && existsSync(join(root, savedFile)) ? (JSON.parse(read(savedFile)) as Saved) : undefined;
  const machine = machineOf(dir);
  const isElsewhere =
    earlier && (['cpu', 'cores', 'node'] as const).some((key) => earlier.machine[key] !== machine[key]);
  const scenarios = { ...earlier?.scenarios };
  let stepBeganAt = beganAt;
  await runSteps(chosen, {
    say,
    elapsed: () => (Date.now() - beganAt) / 1000,
    run: (step: Step, seconds: number) => {
      stepBeganAt = Date.now();
      const args = ['--only', step.scenario, ...optionsOf(step, isTrial, overrides).split(' '), '--dir', dir];
      return runInProcess(args, join(folder, step.scenario), seconds);
    },
    save: (step, found) => {
      scenarios[step.scenario] = {
        options: optionsOf(step, isTrial, overrides),
        ...(Object.keys(overrides).length > 0 && { overrides: overrideWords(overrides) }),
        ...(step.method && { method: step.method }),
        ...(isElsewhere && { machine }),
        commit,
        began: new Date(stepBeganAt).toISOString(),
        seconds: Math.round((Date.now() - stepBeganAt) / 1000),
        isTrial,
        ...(found instanceof Error ? { ...nothingFound, failures: [found.message] } : found),
      };
      writeFileSync(join(root, savedFile), savedText({ machine: earlier?.machine ?? machine, scenarios }));
    },
  });
  say(`saved ${savedFile} after ${((Date.now() - beganAt) / 60_000).toFixed(1)} min; all samples are in ${folder}`);
  return writePages();
}
