/** The jobs that embeddedProgram.ts leaves in the folder of `openLog`, how to run that program, and how the jobs must continue. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import * as assert from 'uvu/assert';
import type { Log } from '../../client/node.ts';
import { everyChild } from '../../tools/harness/realNode.ts';
import { all } from '../client/outcomes.ts';
import { untilTrue } from '../support/waiting.ts';

/** The state of each job, by its value, which is also its id unless it has a unique key. The run of a schedule, with the value `scheduled`, is waiting too. */
export const leftJobs = {
  done: 'done',
  dead: 'dead',
  retrying: 'retrying',
  running: 'running',
  waiting: 'waiting',
  next: 'waiting',
  tenant: 'waiting',
  unique: 'waiting',
  delayed: 'delayed',
  cancelled: 'cancelled',
} as const;

export const todaysPackage = new URL('../../server/index.ts', import.meta.url);
const program = join(import.meta.dirname, 'embeddedProgram.ts');

export interface Program {
  readonly pid: number | undefined;
  /** The lines that it has printed since it became ready. */
  readonly lines: readonly string[];
  readonly ended: Promise<unknown>;
  kill(signal?: NodeJS.Signals): Promise<unknown>;
}

/** Resolves once the program is ready. */
export async function startProgram(url: URL, dir: string, mode: 'leave' | 'share' | 'load'): Promise<Program> {
  const child = spawn(process.execPath, [program, url.href, dir, mode], { stdio: ['ignore', 'pipe', 'inherit'] });
  everyChild.add(child);
  const ended = once(child, 'close');
  const lines: string[] = [];
  const output = createInterface(child.stdout).on('line', (line) => line === 'ready' || lines.push(line));
  const isReady = await Promise.race([once(output, 'line').then(() => true), ended.then(() => false)]);
  assert.ok(isReady, 'the program has ended before it was ready');
  const kill = (signal: NodeJS.Signals = 'SIGKILL'): Promise<unknown> => {
    child.kill(signal);
    return ended;
  };
  return { pid: child.pid, lines, ended, kill };
}

/** Asserts that the killed program's lease has ended as a crash, long before its time. */
export async function hasEndedLease(log: Log): Promise<void> {
  const status = () => log.queue('mails').job('running').status();
  await untilTrue('the lease to end', async () => (await status()).state !== 'running');
  const { attempts } = await status();
  assert.equal(
    attempts.map(({ worker }) => worker),
    ['w1'],
  );
  assert.match(attempts[0]?.error?.message ?? '', 'lease');
}

/** Call this while a worker runs. It makes all jobs due, and asserts that each has succeeded once, unless it was cancelled. */
export async function finishesJobs(log: Log): Promise<void> {
  const queue = log.queue<string, string>('mails');
  for (const state of ['delayed', 'retrying', 'dead'] as const) await queue.retry({ state });
  const expected = [...Object.keys(leftJobs).filter((id) => id !== 'cancelled'), 'scheduled'];
  await untilTrue('the jobs to finish', async () => {
    const { done: _done, cancelled: _cancelled, ...open } = await queue.counts();
    return Object.values(open).every((count) => count === 0);
  });
  const sent = (await all(log.stream<string>('sent').read())).map(({ value }) => value);
  assert.equal(sent.toSorted(), expected.sort());
  assert.ok(sent.indexOf('retrying') < sent.indexOf('next'), 'the order in the sequence');
}
