/** Runs programs and shows progress, for both halves of the Kubernetes test. */

import { execFile } from 'node:child_process';
import { join } from 'node:path';
import type { Ended } from '../image/ownPodman.ts';

export const repository = join(import.meta.dirname, '../../');

export interface RunOptions {
  readonly cwd?: string;
  /** Added to this process's environment. */
  readonly env?: NodeJS.ProcessEnv;
  readonly input?: string;
  readonly signal?: AbortSignal;
}

/** Runs a program to its end. It resolves whatever the exit code is. */
export function attempt(command: readonly string[], options: RunOptions = {}): Promise<Ended> {
  const [program = '', ...args] = command;
  const { env, input, ...rest } = options;
  return new Promise((resolve) => {
    const settings = { ...rest, env: { ...process.env, ...env }, maxBuffer: 64 * 1024 * 1024 };
    const child = execFile(program, args, settings, (error, stdout, stderr) => {
      if (error === null) resolve({ code: 0, stdout, stderr });
      else if (typeof error.code === 'number') resolve({ code: error.code, stdout, stderr });
      else resolve({ code: 1, stdout, stderr: `${stderr}${error.message}` });
    });
    // A program may exit without reading its input. Its exit code then tells what happened.
    child.stdin?.on('error', () => {}).end(input);
  });
}

/** Returns the output of a program that succeeded. Otherwise it throws an error with the command and all that it printed. */
export function outputOf(command: readonly string[], { code, stdout, stderr }: Ended): string {
  if (code !== 0) throw new Error(`${command.join(' ')}\nexited with ${code}:\n${`${stdout}${stderr}`.trim()}`);
  return stdout.trim();
}

/** Runs a program and returns its output. Rejects if it fails. */
export const run = async (command: readonly string[], options?: RunOptions): Promise<string> =>
  outputOf(command, await attempt(command, options));

export const say = (line: string): void => {
  process.stdout.write(`${line}\n`);
};

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

/** Prints `title`, a dot every five seconds, and then how long `work` took or that it failed. */
export async function withProgress<T>(title: string, work: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  process.stdout.write(`${title} `);
  const dots = setInterval(() => process.stdout.write('.'), 5_000);
  let outcome = 'FAILED';
  try {
    const result = await work();
    outcome = 'ok';
    return result;
  } finally {
    clearInterval(dots);
    say(`... ${outcome}, ${((performance.now() - startedAt) / 1000).toFixed(0)} s`);
  }
}
