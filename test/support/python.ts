/** Runs Python programs that can import examples/python/distributed_log.py, and otherwise only the standard library. */

import { execFile, type PromiseWithChild } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { everyChild } from '../../tools/harness/realNode.ts';

export type PythonProgram = PromiseWithChild<{ stdout: string; stderr: string }>;

const cwd = join(import.meta.dirname, '../../');

/** The first word is the program's path in the repository. The promise rejects unless it exits with 0. */
export function runPython(words: readonly string[], variables: NodeJS.ProcessEnv): PythonProgram {
  const env = { ...process.env, PYTHONPATH: 'examples/python', API_TOKEN: '', ...variables };
  const options = { cwd, env, timeout: 60_000, killSignal: 'SIGKILL' } as const;
  const program = promisify(execFile)('python3', ['-SB', ...words], options);
  everyChild.add(program.child);
  return program;
}
