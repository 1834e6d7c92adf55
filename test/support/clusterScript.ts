/** Runs the cluster script as a process, as `npm start` does for users, and captures its output. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Subprocess } from '../../command/localCluster/nodeProcess.ts';
import { pollUntil } from '../../command/localCluster/waiting.ts';
import { holdPort } from '../../tools/harness/ports.ts';

export const clusterScript = join(import.meta.dirname, '../../command/localCluster/main.ts');

export interface ScriptProcess {
  readonly child: ChildProcess;
  readonly text: () => string;
  /** Resolves when the output matches the pattern. */
  says(pattern: RegExp, withinMs?: number): Promise<RegExpExecArray>;
  ends(withinMs?: number): Promise<number | null>;
}

export const run = (file: string, args: readonly string[], env: NodeJS.ProcessEnv): ScriptProcess =>
  captureOutput(spawn(process.execPath, [file, ...args], { env: { ...process.env, ...env }, stdio: 'pipe' }));

export function captureOutput(child: ChildProcess): ScriptProcess {
  const script = new Subprocess(child, Number.POSITIVE_INFINITY);
  const until = async <T>(what: string, look: () => T | undefined, withinMs = 60_000): Promise<T> => {
    const found = await pollUntil(look, withinMs);
    if (found !== undefined) return found;
    child.kill('SIGTERM'); // Otherwise the child would keep the failed test's process alive.
    throw new Error(`no ${what} within ${withinMs} ms:\n${script.output}`);
  };
  return {
    child,
    text: () => script.output,
    says: (pattern, withinMs) => until(`${pattern}`, () => pattern.exec(script.output) ?? undefined, withinMs),
    ends: (withinMs) => until('end', () => (script.running ? undefined : child.exitCode), withinMs),
  };
}

/** Finds a base port such that the client and peer ports of three nodes are all free. */
export async function freePort(): Promise<number> {
  for (let port = 18_001 + (process.pid % 200) * 10; ; port += 10) {
    const wanted = [0, 1, 2, 1000, 1001, 1002].map((offset) => port + offset);
    if ((await Promise.all(wanted.map(holdPort))).every(Boolean)) return port;
  }
}

export async function aCluster(
  ...words: string[]
): Promise<{ cluster: ScriptProcess; port: number; args: string[]; env: NodeJS.ProcessEnv }> {
  const port = await freePort();
  const folder = mkdtempSync(join(tmpdir(), 'cluster-'));
  const args = ['--port', `${port}`, '--data', join(folder, 'data'), ...words];
  const env = { LOG_DIR: join(folder, 'logs') };
  return { cluster: run(clusterScript, args, env), port, args, env };
}
