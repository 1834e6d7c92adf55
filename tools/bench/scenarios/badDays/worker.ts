/** The benchmark's handle on a worker process. It records the process's runs, including those that its end cuts short. */

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { tracked } from '../../engine/children.ts';
import { type CloseCommand, now, type WorkerPlan, type WorkerReport } from './messages.ts';
import type { JobRun } from './runs.ts';

const script = join(import.meta.dirname, 'workerProcess.ts');
const keptStderrChars = 1_000;

export class WorkerProcess {
  /** The runs that have not ended, by job. */
  readonly running = new Map<number, JobRun>();
  /** Resolves when the process has exited and all its reports have arrived. */
  readonly exited: Promise<void>;
  /** Whether it has loaded its library and asked for jobs. */
  isReady = false;
  hasExited = false;
  /** Set if the process has ended in a way that the scenario did not intend. */
  failure: Error | undefined;
  readonly #child: ChildProcess;

  /** Each run is appended to `runs` when it starts. */
  constructor(plan: WorkerPlan, runs: JobRun[]) {
    const child = fork(script, [JSON.stringify(plan)], { execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.#child = tracked(child);
    let stderr = '';
    let hasClosed = false;
    child.stderr!.on('data', (chunk: Buffer) => {
      stderr = `${stderr}${chunk}`.slice(-keptStderrChars);
    });
    child.on('error', (error) => {
      this.failure ??= error;
    });
    child.on('message', (report: WorkerReport) => {
      if (report.type === 'ready') this.isReady = true;
      else if (report.type === 'closed') hasClosed = true;
      else if (report.type === 'started') {
        const run: JobRun = { job: report.job, failures: report.failures, startedAt: report.at, isDone: false };
        runs.push(run);
        this.running.set(run.job, run);
      } else if (report.type === 'ended') this.#end(report.job, report.at, report.isDone);
    });
    this.exited = new Promise((resolve) =>
      child.once('close', (code, signal) => {
        if (!hasClosed && signal !== 'SIGKILL')
          this.failure ??= new Error(`a worker exited (${signal ?? code}): ${stderr}`);
        for (const job of this.running.keys()) this.#end(job, now(), false);
        this.hasExited = true;
        resolve();
      }),
    );
  }

  /** Resolves with the jobs that were running. */
  async kill(): Promise<number[]> {
    const runs = [...this.running.values()];
    this.#child.kill('SIGKILL');
    await this.exited;
    return runs.filter(({ isDone }) => !isDone).map(({ job }) => job);
  }

  /** Starts an orderly stop, as a deploy does. */
  close(timeoutMs: number): void {
    this.#child.send({ timeoutMs } satisfies CloseCommand);
  }

  #end(job: number, endedAt: number, isDone: boolean): void {
    const run = this.running.get(job);
    if (run) Object.assign(run, { endedAt, isDone });
    this.running.delete(job);
  }
}
