/**
 * Runs one test file in its own process, and decides from its output whether it passed.
 *
 * - A file passes only if it printed uvu's summary with Total > 0, all tests passed, it exited with 0, and its source runs every
 *   suite. We check all this because uvu 0.5.6 exits with 0 when a hook throws or `.run()` is missing.
 * - No process that a test file started outlives it. A leftover process is killed, and counts as a failure.
 */
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lowerPriority } from './load.ts';

export interface FileOutcome {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** Problems other than failed tests. */
  readonly troubles: readonly string[];
  readonly output: string;
  readonly ms: number;
}

const outputBytesMax = 1024 * 1024;
/** An environment variable that every process of a test file inherits, so that we can find them in /proc. */
const markVariable = 'DLOG_TEST_MARK';
/** Set to 1 when a test file must run all its tests and seeds (test/support/seeds.ts). */
export const fullVariable = 'DLOG_TEST_FULL';

/** The suites that a test file creates but never runs. */
export function suitesNotRun(source: string): readonly string[] {
  const code = source.replace(/\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*$/gm, '');
  const named = [...code.matchAll(/\bconst\s+(\w+)\s*=\s*suite\b/g)].map(([, name = '']) => name);
  // `for (const each of [A, B]) each.run()` runs every suite in the brackets.
  const looped = [...code.matchAll(/\bof\s*\[([^\]]*)\]\s*\)\s*\{?\s*\w+\.run\(/g)].flatMap(([, list = '']) =>
    list.split(',').map((name) => name.trim()),
  );
  return named.filter((name) => !looped.includes(name) && !new RegExp(`\\b${name}\\s*\\.\\s*run\\s*\\(`).test(code));
}

export interface Ended {
  readonly output: string;
  readonly code: number | null;
  readonly signal: string | null;
  readonly timedOutAfterMs: number | null;
  readonly leftovers: number;
  readonly source: string;
  readonly ms: number;
}

/** Decides whether a file passed. The exit code is not enough, because uvu can exit with 0 without running the tests. */
export function judge(ended: Ended): FileOutcome {
  const { output, code, signal, timedOutAfterMs, leftovers, source, ms } = ended;
  const last = (word: string): number | undefined => {
    const found = [...output.matchAll(new RegExp(`^ {2}${word}: +(\\d+)$`, 'gm'))].at(-1)?.[1];
    return found === undefined ? undefined : Number(found);
  };
  const total = last('Total');
  const passed = last('Passed') ?? 0;
  const troubles: string[] = [];
  if (timedOutAfterMs !== null) troubles.push(`timed out after ${timedOutAfterMs / 1000} s without a result`);
  else if (total === undefined) troubles.push('ended without a summary: is .run() missing, or did a hook throw?');
  else if (total === 0 && (last('Skipped') ?? 0) === 0) troubles.push('ran no test');
  for (const name of suitesNotRun(source)) troubles.push(`the suite ${name} is never run: ${name}.run() is missing`);
  if (leftovers > 0) troubles.push(`left ${leftovers} process${leftovers === 1 ? '' : 'es'} behind (now killed)`);
  const failedTests = total === undefined ? 0 : total - passed;
  if (failedTests === 0 && troubles.length === 0 && code !== 0) {
    troubles.push(signal === null ? `exit code ${code}` : `killed by ${signal}`);
  }
  if (failedTests > 0 && !output.includes(' FAIL ')) troubles.push('tests did not run: a hook threw');
  return {
    passed: total === undefined ? 0 : passed,
    failed: failedTests > 0 ? failedTests : Math.min(1, troubles.length),
    skipped: last('Skipped') ?? 0,
    troubles,
    output,
    ms,
  };
}

// -------------------------------------------------------------------------------------------------------- running

/** The processes that carry the mark. Empty without /proc, where killing the process group has to be enough. */
function marked(mark: string): number[] {
  const carries = (pid: string): boolean => {
    try {
      return readFileSync(`/proc/${pid}/environ`, 'utf8').includes(`${markVariable}=${mark}`);
    } catch {
      return false; // The process has exited, or belongs to another user.
    }
  };
  try {
    return readdirSync('/proc')
      .filter((name) => /^\d+$/.test(name) && carries(name))
      .map(Number);
  } catch {
    return [];
  }
}

function endQuietly(pid: number): boolean {
  try {
    return process.kill(pid, 'SIGKILL');
  } catch {
    return false;
  }
}

/** Kills a process and its descendants, as far as the system tracks them. */
function endGroup(pid: number): void {
  if (process.platform === 'win32') spawnSync('taskkill', ['/pid', `${pid}`, '/t', '/f'], { stdio: 'ignore' });
  else endQuietly(-pid);
}

const running = new Set<() => void>();
/** Kills all running test files. Called when the runner itself is stopped. */
export const endAll = (): void => {
  for (const end of running) end();
};

/**
 * Makes stack traces point to the TypeScript sources. `--enable-source-maps` would do the same, but it reads the map of every
 * module at startup, which adds almost a tenth to the CPU time of a small test file.
 */
function withSourcePositions(output: string): string {
  return output.replace(/(file:\/\/\S+\.js):(\d+):(\d+)/g, (position, url: string, line: string, column: string) => {
    try {
      const path = fileURLToPath(url);
      const map = new SourceMap(JSON.parse(readFileSync(`${path}.map`, 'utf8')));
      const entry = map.findEntry(Number(line) - 1, Number(column) - 1);
      if (!('originalSource' in entry)) return position;
      return `${join(dirname(path), entry.originalSource)}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    } catch {
      return position; // The file has no source map.
    }
  });
}

export interface RunOptions {
  readonly timeoutMs: number;
  readonly env?: NodeJS.ProcessEnv;
  /** The executable that runs the file. The default is the runner's own. */
  readonly node?: string;
  /** Runs the file with the lowest priority. */
  readonly inBackground?: boolean;
}

/** `command` is node's arguments: options, then the compiled test file. `source` is the file's TypeScript source. */
export function runFile(command: readonly string[], source: string, options: RunOptions): Promise<FileOutcome> {
  const { timeoutMs, env = process.env, node = process.execPath, inBackground = false } = options;
  const startedAt = performance.now();
  const mark = randomUUID();
  const folder = mkdtempSync(join(tmpdir(), 'dlog-test-'));
  return new Promise((resolve) => {
    let output = '';
    let timedOut = false;
    const child = spawn(node, command, {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: { ...env, NO_COLOR: '1', FORCE_COLOR: '0', TMPDIR: folder, TEMP: folder, [markVariable]: mark },
    });
    if (inBackground && child.pid !== undefined) void lowerPriority(child.pid);
    const end = (): number => {
      const left = marked(mark).filter(endQuietly).length;
      if (child.pid !== undefined) endGroup(child.pid);
      try {
        rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
      } catch {
        // A process that was just killed may still be writing, and Windows cannot remove a directory with an open file. The
        // system cleans up temporary files eventually.
      }
      return left;
    };
    running.add(end);
    const collect = (text: string): void => {
      output = (output + text).slice(-outputBytesMax);
    };
    child.stdout.setEncoding('utf8').on('data', collect);
    child.stderr.setEncoding('utf8').on('data', collect);
    const timer = setTimeout(() => {
      timedOut = true;
      end();
    }, timeoutMs);
    // A leftover process may keep the pipes open. So we also settle shortly after 'exit', once the last output has arrived.
    let settled = false;
    const settle = (code: number | null, signal: string | null): void => {
      if (settled) return;
      settled = true;
      clearTimeout(timer);
      const leftovers = end();
      running.delete(end);
      child.stdout.destroy();
      child.stderr.destroy();
      resolve(
        judge({
          output: withSourcePositions(output),
          code,
          signal,
          timedOutAfterMs: timedOut ? timeoutMs : null,
          leftovers: timedOut ? 0 : leftovers,
          source,
          ms: performance.now() - startedAt,
        }),
      );
    };
    child.on('close', settle);
    child.on('exit', (code, signal) => setTimeout(() => settle(code, signal), 1_000));
    child.on('error', (error) => {
      collect(error.message);
      settle(null, null);
    });
  });
}
