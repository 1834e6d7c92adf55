/** Runs test files stage by stage (schedule.ts), prints each result, and adds them up. Nothing is ever retried. */
import { execFile, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join, sep } from 'node:path';
import { type Counts, type FileOutcome, judge, recapOf } from './judge.ts';
import { runFiles } from './run.ts';
import { type Queue, scheduleOf } from './schedule.ts';
import { type Depth, depthVariable, environmentFor, runsOn } from './tiers.ts';
import { estimateAt } from './times.ts';

/** The directory of package.json. */
export const root = join(import.meta.dirname, '../..');
export const cores = availableParallelism();
/** A file that takes longer than this must be hanging. */
const timeoutsMs: Readonly<Record<Depth, number>> = { quick: 120_000, ci: 480_000, full: 4_500_000 };
/** A file in the background may take this many times as long, because it often waits for a core. */
const backgroundSlowdown = 3;

export const say = (line: string): void => void process.stdout.write(`${line}\n`);
export const seconds = (ms: number): number => Math.round(ms / 100) / 10;

export const testFiles = (): string[] =>
  readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .map((path) => `test/${path.replaceAll(sep, '/')}`)
    .sort();

/** The commit under test, with `-dirty` if files have changed since. Null without git. */
export function commit(): string | null {
  const { status, stdout } = spawnSync('git', ['describe', '--always', '--dirty', '--exclude=*'], { cwd: root });
  return status === 0 ? `${stdout}`.trim() : null;
}

/** Writes a JSON file into results/. */
export function saveResult(name: string, result: unknown): void {
  mkdirSync(join(root, 'results'), { recursive: true });
  writeFileSync(join(root, 'results', name), `${JSON.stringify(result, null, 2)}\n`);
}

export class TestRun {
  readonly outcomes: FileOutcome[] = [];
  readonly queueSeconds: Record<string, number> = {};
  readonly #depth: Depth;
  #skipped = 0;

  constructor(depth: Depth) {
    this.#depth = depth;
  }

  get counts(): Counts {
    const total = (key: 'passed' | 'failed'): number => this.outcomes.reduce((sum, outcome) => sum + outcome[key], 0);
    return { passed: total('passed'), failed: total('failed'), skipped: this.#skipped };
  }
  get failures(): string[] {
    return this.outcomes.filter(({ failed }) => failed > 0).map(recapOf);
  }

  /** The linter and each check of the types count as one test, which passes or fails by its exit code. */
  async check(): Promise<void> {
    await this.#tool('lint and format (biome)', '@biomejs/biome/bin/biome', 'check', '--max-diagnostics=50');
    await this.#tool('types', 'typescript/bin/tsc', '--build', '.', 'ui', 'client');
  }

  #tool(name: string, program: string, ...args: string[]): Promise<void> {
    const beganAt = performance.now();
    const options = { cwd: root, timeout: timeoutsMs[this.#depth] };
    return new Promise((resolve) =>
      execFile(process.execPath, [join(root, 'node_modules', program), ...args], options, (error, stdout, stderr) => {
        const failed = error ? 1 : 0;
        const ms = performance.now() - beganAt;
        resolve(this.#add({ name, passed: 1 - failed, failed, problems: [], output: stdout + stderr, ms }));
      }),
    );
  }

  async files(wanted: readonly string[]): Promise<void> {
    const able = wanted.filter((name) => runsOn(process.platform, name));
    if (able.length < wanted.length) say(`skipped: ${wanted.length - able.length} files that need a Unix system`);
    this.#skipped += wanted.length - able.length;
    for (const stage of scheduleOf(able, cores, estimateAt(this.#depth))) {
      const background: Promise<void>[] = [];
      for (const queue of stage) {
        if (queue.isBackground) background.push(this.#queue(queue));
        else await this.#queue(queue);
      }
      await Promise.all(background);
    }
  }

  async #queue({ name, lanes, processes, isBackground }: Queue): Promise<void> {
    const beganAt = performance.now();
    say(`${name}: ${processes.flat().length} to run, ${Math.min(lanes, processes.length)} at a time …`);
    const waiting = processes.values();
    const lane = async (): Promise<void> => {
      for (const names of waiting) await this.#process(names, isBackground);
    };
    await Promise.all(Array.from({ length: lanes }, lane));
    this.queueSeconds[name] = seconds(performance.now() - beganAt);
    say(`${name}: ${this.queueSeconds[name]} s\n`);
  }

  async #process(names: readonly string[], isBackground: boolean): Promise<void> {
    const files = names.map((name) => ({
      name,
      source: readFileSync(join(root, name), 'utf8'),
      path: join(root, name),
    }));
    const env = { ...environmentFor(names[0] ?? '', process.env), [depthVariable]: this.#depth };
    const timeoutMs = timeoutsMs[this.#depth] * (isBackground ? backgroundSlowdown : 1);
    const ended = await runFiles(files, timeoutMs, env, { isBackground });
    const judged = judge(ended);
    this.#skipped += judged.skipped;
    for (const outcome of judged.files) this.#add(outcome);
  }

  #add(outcome: FileOutcome): void {
    const { name, passed, failed, problems, output, ms } = outcome;
    this.outcomes.push(outcome);
    say(
      `${failed ? 'FAILED' : '  ok  '}  ${name}  ${passed} passed${failed ? `, ${failed} failed` : ''}  ${seconds(ms)} s`,
    );
    // Tests say why they are skipped, and the seeded bugs print a note if their table is out of date.
    for (const [line] of output.matchAll(/^skipped: .*$|note: seed .*$/gm)) say(`        ${line}`);
    if (failed === 0) return;
    for (const problem of problems) say(`        ${problem}`);
    say(output.trimEnd().replace(/^/gm, '    '));
  }
}
