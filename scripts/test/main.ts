/**
 * `npm test`: runs the linter, and each test file in its own process. The preceding build has already checked the types.
 *
 *   npm test                     the quick tier: four to five minutes on two cores
 *   npm test -- --full           everything, as with CI set, and all seeds of simulations: at most 58 minutes
 *   npm test -- config election  all tests and seeds of the files whose path contains one of the words
 *
 * `*.slow.test.ts` files are the slow tier, and all others the quick tier, which leaves out most seeds and some long tests
 * (test/support/seeds.ts). Several files run at once, because no test depends on a node's exact timing.
 * In a full run, the files that only compute run in the background, on the CPU time that the others leave while they wait.
 * The last line is `N passed, N failed`, followed by `, N skipped` if any were skipped.
 *
 * On Windows, we skip the files that need Unix: signals, a shell, or removing a directory while its files are open.
 *
 * A test that depends only on this project's code is never retried. A file that drives third-party programs gets a second
 * attempt. The first attempt's output is still printed, and the summary repeats its cause.
 */
import { spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Arguments } from '../arguments.ts';
import { isMain } from '../main.ts';
import { hasSpareTime } from './load.ts';
import { endAll, type FileOutcome, fullVariable, runFile } from './run.ts';

export type Tier = 'quick' | 'slow';

export interface TestPlan {
  readonly full: boolean;
  /** Filters for the files' paths. If empty, all files match. */
  readonly words: readonly string[];
}

/**
 * Each tier's concurrency and timeout per file. Even quick tests sometimes wait for real nodes. Some slow files mostly wait, so one
 * more file starts whenever the processors have time to spare.
 */
const tiers: readonly { readonly tier: Tier; readonly atOnce: number; readonly timeoutMs: number }[] = [
  { tier: 'quick', atOnce: 4, timeoutMs: 180_000 },
  { tier: 'slow', atOnce: 2, timeoutMs: 900_000 },
];
/** The deadline for the whole run, so that a hanging run ends by itself. Files that have not started by then fail. */
const deadlinesMs = { quick: 15 * 60_000, full: 58 * 60_000 };

export const tierOf = (path: string): Tier => (path.endsWith('.slow.test.ts') ? 'slow' : 'quick');
/** Tests with real nodes or browsers take longest. They start first, so that none of them is left running alone at the end. */
const takesLong = (path: string): boolean => /^test\/(?:processes|ui)\//.test(path);

const inVirtualTime = /^test\/(?:actors|model|protocol|simulation)\//;
/** These files give the simulator a limit in real time, so they would check less with less CPU time. */
const againstTheClock = /^test\/simulation\/(?:commitSeeds|simulate)\./;
const backgroundAtOnce = 2;

/** Whether a file checks the same, however long it has to wait for a processor. */
export const onlyComputes = (path: string): boolean => inVirtualTime.test(path) && !againstTheClock.test(path);

/** This file expects the dashboard to blame the faults that it injects. Beside other files, nodes stall for real and get the blame. */
const runsAlone = (path: string): boolean => path === 'test/ui/outages.slow.test.ts';

/** The files that may be retried. They drive a browser, containers, cloud tools, Prometheus, wine or other logs' servers. */
const retryableFiles =
  /^test\/(?:(?:bench\/peers|cloud|image|ui)\/.*\.slow|.*[bB]rowser(?:\.slow)?|processes\/(?:demo|monitoring|windows)\.slow)\.test\.ts$/;

export const mayTryAgain = (path: string): boolean => retryableFiles.test(path);

const anywhere = /^test\/(?:actors|model|protocol|simulation|transport)\//;

export const runsOn = (platform: NodeJS.Platform, path: string): boolean => platform !== 'win32' || anywhere.test(path);

export function planOf(args: readonly string[], env: NodeJS.ProcessEnv): TestPlan | { readonly fault: string } {
  const given = new Arguments(args, { flags: ['full'], values: [], files: [0, Infinity], lenient: true });
  if (given.faults.length > 0) return { fault: `${given.faults[0]}, or words that select test files` };
  const ci = env.CI !== undefined && env.CI !== '' && env.CI !== 'false';
  return { full: ci || given.has('full'), words: given.files };
}

export const isWanted = (path: string, plan: TestPlan): boolean =>
  plan.words.length === 0 ? plan.full || tierOf(path) === 'quick' : plan.words.some((word) => path.includes(word));

export function summaryLine(passed: number, failed: number, skipped: number): string {
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/** One of uvu's failure reports in a line: the test, where it failed, and the message with the values that differ. */
function failureLine(report: string): string {
  const [text = ''] = report.split(/^ +at /m, 1);
  const [test, ...why] = text.split('\n');
  const place = /[^/\s]+\.test\.[jt]s:\d+/.exec(report.slice(text.length));
  return `${test}${place ? ` (${place[0]})` : ''}: ${why.join(' ').replace(/\s+/g, ' ').trim()}`;
}

/** Repeats a file's failures at the end of the run, because their full output may be thousands of lines further up. */
export function recapOf(title: string, { troubles, output }: Pick<FileOutcome, 'troubles' | 'output'>): string {
  const [, ...reports] = output.split(/^ +FAIL +/m);
  return [title, ...[...troubles, ...reports.map(failureLine)].map((line) => `    ${line.slice(0, 800)}`)].join('\n');
}

// -------------------------------------------------------------------------------------------------------- running

interface Job {
  readonly name: string;
  readonly tier: Tier;
  run(timeoutMs: number, inBackground: boolean): Promise<FileOutcome>;
}

/** The directory of package.json. This file runs from dist/scripts/test/. */
const root = fileURLToPath(new URL('../../../', import.meta.url));
const built = fileURLToPath(new URL('../../', import.meta.url));

const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};
const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;

function testFiles(folder: string): string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder, { withFileTypes: true })
    .flatMap((entry) => {
      const path = join(folder, entry.name);
      if (entry.isDirectory()) return testFiles(path);
      return entry.name.endsWith('.test.ts') ? [path] : [];
    })
    .sort();
}

const isLongComputation = (path: string): boolean =>
  onlyComputes(path) && (tierOf(path) === 'slow' || path.startsWith('test/simulation/'));

/**
 * Long computations take up to a third less time on the image's version of Node. The quick tests of the model and the simulations
 * with a time limit run the same code on this one.
 */
export const nodeFor = (path: string, env: NodeJS.ProcessEnv): string =>
  (isLongComputation(path) && env.IMAGE_NODE) || process.execPath;

/** Models and simulations allocate many short-lived objects. A large young generation cuts their time in the garbage collector. */
const engineFlagsFor = (name: string): readonly string[] =>
  /^test\/(?:model|simulation)\//.test(name) ? ['--min-semi-space-size=32', '--max-semi-space-size=32'] : [];

/** With a developer's own archive settings, test nodes would reach a real bucket or metadata server. */
const withoutStores = (env: NodeJS.ProcessEnv): NodeJS.ProcessEnv =>
  Object.fromEntries(
    Object.entries(env).filter(([name]) => !/^(?:ARCHIVE_URL|AWS_|GOOGLE_OAUTH_|GCE_|STORAGE_EMULATOR_)/.test(name)),
  );

/** The files that download packages. */
const usesRegistry = /^test\/(?:bench\/peers|image|package)\/|\/(?:readme|windows)\./;

/** Node.js parses all extra certificates at every start, which can take longer than a small test file. Only downloads need them. */
export function environmentFor(path: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const { NODE_EXTRA_CA_CERTS: _, ...rest } = env;
  return withoutStores(usesRegistry.test(path) ? env : rest);
}

function fileJob(path: string, full: boolean): Job {
  const name = relative(root, path).split(sep).join('/');
  const env = { ...environmentFor(name, process.env), [fullVariable]: full ? '1' : '' };
  const node = nodeFor(name, env);
  const command = [...engineFlagsFor(name), join(built, name.replace(/\.ts$/, '.js'))];
  return {
    name,
    tier: tierOf(name),
    run: (timeoutMs, inBackground) =>
      runFile(command, readFileSync(path, 'utf8'), { timeoutMs, env, node, inBackground }),
  };
}

/** The linter counts as one test, which passes or fails by its exit code. */
const lint: Job = {
  name: 'lint and format (biome)',
  tier: 'quick',
  run: (timeoutMs) =>
    new Promise((resolve) => {
      const startedAt = performance.now();
      let output = '';
      const biome = join(root, 'node_modules', '@biomejs', 'biome', 'bin', 'biome');
      const child = spawn(process.execPath, [biome, 'check', '--max-diagnostics=50'], {
        cwd: root,
        stdio: ['ignore', 'pipe', 'pipe'],
        timeout: timeoutMs,
      });
      const collect = (text: string): void => {
        output += text;
      };
      child.stdout.setEncoding('utf8').on('data', collect);
      child.stderr.setEncoding('utf8').on('data', collect);
      child.on('error', (error) => collect(error.message));
      child.on('close', (code) => {
        const ok = code === 0;
        const ms = performance.now() - startedAt;
        resolve({ passed: ok ? 1 : 0, failed: ok ? 0 : 1, skipped: 0, troubles: [], output, ms });
      });
    }),
};

function show(name: string, outcome: FileOutcome, fault: 'FAILED' | 'AGAIN ' = 'FAILED'): void {
  const { passed, failed, skipped, troubles, output, ms } = outcome;
  const ok = failed === 0;
  const counts = `${passed} passed${ok ? '' : `, ${failed} failed`}${skipped > 0 ? `, ${skipped} skipped` : ''}`;
  say(`${ok ? '  ok  ' : fault}  ${name}  ${counts}  ${seconds(ms)}`);
  // The seeded bugs print a note if their table is out of date.
  for (const [line] of output.matchAll(/^skipped: .*$|note: seed .*$/gm)) say(`        ${line}`);
  if (ok) return;
  for (const trouble of troubles) say(`        ${trouble}`);
  say(output.trimEnd().replace(/^/gm, '    '));
}

async function main(): Promise<void> {
  const plan = planOf(process.argv.slice(2), process.env);
  if ('fault' in plan) {
    process.stderr.write(`npm test: ${plan.fault}\n`);
    process.exit(2);
  }
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      endAll();
      process.exit(signal === 'SIGINT' ? 130 : 143);
    });
  }
  const startedAt = performance.now();
  const deadlineMs = plan.full ? deadlinesMs.full : deadlinesMs.quick;
  const left = (): number => deadlineMs - (performance.now() - startedAt);
  const wanted = testFiles(join(root, 'test'))
    .map((path) => fileJob(path, plan.full || plan.words.length > 0))
    .filter(({ name }) => isWanted(name, plan));
  const able = wanted
    .filter(({ name }) => runsOn(process.platform, name))
    .sort((a, b) => Number(takesLong(b.name)) - Number(takesLong(a.name)));
  const leftOut = wanted.length - able.length;
  const jobs = [...(plan.words.length === 0 ? [lint] : []), ...able];
  if (leftOut > 0) say(`skipped: ${leftOut} files that need a Unix system`);
  const sum = { passed: 0, failed: 0, skipped: leftOut };
  const retries: string[] = [];
  const failures: string[] = [];
  const noTime: FileOutcome = { passed: 0, failed: 1, skipped: 0, troubles: ['no time left'], output: '', ms: 0 };

  const complete = async (job: Job, timeoutMs: number, inBackground = false): Promise<void> => {
    const attempt = async (): Promise<FileOutcome> =>
      left() < 1_000 ? noTime : await job.run(Math.min(timeoutMs, left()), inBackground);
    let outcome = await attempt();
    if (outcome.failed > 0 && mayTryAgain(job.name)) {
      show(job.name, outcome, 'AGAIN ');
      retries.push(recapOf(`retried (see above): ${job.name}`, outcome));
      outcome = await attempt();
    }
    show(job.name, outcome);
    if (outcome.failed > 0) failures.push(recapOf(`failed (see above): ${job.name}`, outcome));
    sum.passed += outcome.passed;
    sum.failed += outcome.failed;
    sum.skipped += outcome.skipped;
  };
  const together = async (title: string, count: number, worker: (index: number) => Promise<void>): Promise<void> => {
    const beganAt = performance.now();
    await Promise.all(Array.from({ length: count }, (_, i) => worker(i)));
    say(`${title}: ${seconds(performance.now() - beganAt)}\n`);
  };

  const isBackground = ({ name }: Job): boolean => plan.full && plan.words.length === 0 && onlyComputes(name);
  const foreground = async (): Promise<void> => {
    for (const { tier, atOnce, timeoutMs } of tiers) {
      const ofTier = jobs.filter((job) => job.tier === tier && !isBackground(job));
      for (const job of ofTier.filter(({ name }) => runsAlone(name))) await complete(job, timeoutMs);
      const waiting = ofTier.filter(({ name }) => !runsAlone(name));
      if (waiting.length === 0) continue;
      await together(tier, atOnce + 1, async (i) => {
        while (waiting.length > 0) {
          const job = i < atOnce || (await hasSpareTime()) ? waiting.shift() : undefined;
          if (job) await complete(job, timeoutMs);
        }
      });
    }
  };
  /** Slow files go first. A file may wait for a processor for minutes, so its only time limit is the deadline of the run. */
  const background = async (): Promise<void> => {
    const waiting = jobs.filter(isBackground).sort((a, b) => Number(b.tier === 'slow') - Number(a.tier === 'slow'));
    if (waiting.length === 0) return;
    await together('background', backgroundAtOnce, async () => {
      for (let job = waiting.shift(); job; job = waiting.shift()) await complete(job, deadlineMs, true);
    });
  };
  await Promise.all([foreground(), background()]);

  for (const recap of [...retries, ...failures]) say(recap);
  const nothing = jobs.length + leftOut === 0;
  if (nothing) say(`no test file has ${plan.words.join(' or ')} in its path`);
  const failed = nothing ? 1 : sum.failed;
  say(
    `all: ${seconds(performance.now() - startedAt)}${plan.full ? '' : ' (the slow tier runs with --full, or when CI is set)'}`,
  );
  say(summaryLine(sum.passed, failed, sum.skipped));
  process.exitCode = failed === 0 ? 0 : 1;
}

if (isMain(import.meta.url)) await main();
