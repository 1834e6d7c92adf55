/** Runs test files in a process of their own. No process that they start outlives it: a leftover is killed, and is a failure. */
import { spawn, spawnSync } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { constants, setPriority, tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Ended } from './judge.ts';

const worker = join(import.meta.dirname, 'worker.ts');
/** Simulations allocate many short-lived objects. A large young generation cuts their time in the garbage collector. */
const heapFlags = ['--min-semi-space-size=32', '--max-semi-space-size=32'];
const outputBytesMax = 4 * 1024 * 1024;
/** An environment variable that every process of a test file inherits, so that we can find them in /proc. */
const markVariable = 'DLOG_TEST_MARK';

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

/** A process gets a tenth of a core that another one wants. With the lowest priority, it would time out on a busy machine. */
const backgroundPriority = constants.priority.PRIORITY_BELOW_NORMAL;

/**
 * Gives a new process a low priority, which its children inherit. Linux may first divide the CPU time evenly among sessions
 * ("autogroups", see sched(7)). Each test process has a session of its own, so that needs the low priority too.
 */
function moveToBackground(pid: number): void {
  try {
    setPriority(pid, backgroundPriority);
    writeFileSync(`/proc/${pid}/autogroup`, `${backgroundPriority}`, { flag: 'r+' });
  } catch (error) {
    // Without root, Linux allows one such change in 100 ms. Other errors mean that there are no autogroups, or the process has ended.
    if ((error as NodeJS.ErrnoException).code === 'EAGAIN') setTimeout(moveToBackground, 100, pid).unref();
  }
}

const running = new Set<() => void>();
/** Makes the runner kill all test processes when it is stopped. */
export function endAllOnSignals(): void {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => {
      for (const end of running) end();
      process.exit(signal === 'SIGINT' ? 130 : 143);
    });
  }
}

export interface TestFile {
  /** The source's path in the repository. */
  readonly name: string;
  readonly source: string;
  /** Its absolute path. */
  readonly path: string;
}

/** `timeoutMs` applies to each file. */
export function runFiles(
  files: readonly TestFile[],
  timeoutMs: number,
  env: NodeJS.ProcessEnv,
  { isBackground = false } = {},
): Promise<Ended> {
  const mark = randomUUID();
  const folder = mkdtempSync(join(tmpdir(), 'dlog-test-'));
  const child = spawn(process.execPath, [...heapFlags, worker, ...files.flatMap(({ name, path }) => [name, path])], {
    detached: true,
    stdio: ['ignore', 'pipe', 'pipe'],
    env: { ...env, NO_COLOR: '1', FORCE_COLOR: '0', TMPDIR: folder, TEMP: folder, [markVariable]: mark },
  });
  if (isBackground && child.pid !== undefined) moveToBackground(child.pid);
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
  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    end();
  }, timeoutMs);

  // A file's part of the output begins at the line with its name.
  const loading = { output: '', beganAt: performance.now() };
  const parts: (typeof loading)[] = [];
  const collect = (text: string): void => {
    const part = parts.at(-1) ?? loading;
    part.output = (part.output + text).slice(-outputBytesMax);
  };
  createInterface(child.stdout).on('line', (line) => {
    if (line !== files[parts.length]?.name) return collect(`${line}\n`);
    parts.push({ output: '', beganAt: files.length === 1 ? loading.beganAt : performance.now() });
    timer.refresh();
  });
  createInterface(child.stderr).on('line', (line) => collect(`${line}\n`));

  return new Promise((resolve) => {
    const settle = (code: number | null, signal: string | null): void => {
      if (!running.delete(end)) return;
      clearTimeout(timer);
      const leftovers = end();
      child.stdout.destroy();
      child.stderr.destroy();
      const sections = files.map(({ name, source }, i) => {
        const [part, endedAt] = [parts[i], parts[i + 1]?.beganAt ?? performance.now()];
        return {
          name,
          source,
          output: part?.output ?? null,
          ms: endedAt - (part?.beganAt ?? endedAt),
        };
      });
      const timedOutAfterMs = timedOut ? timeoutMs : null;
      resolve({
        sections,
        loading: loading.output,
        code,
        signal,
        timedOutAfterMs,
        leftovers: timedOut ? 0 : leftovers,
      });
    };
    child.on('close', settle);
    // A leftover process may keep the pipes open. So we also settle shortly after 'exit', once the last output has arrived.
    child.on('exit', (code, signal) => setTimeout(() => settle(code, signal), 1_000).unref());
    child.on('error', (error) => {
      collect(error.message);
      settle(null, null);
    });
  });
}
