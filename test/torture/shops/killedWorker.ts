/** Keeps a shop's worker process running, and kills it now and then: in turn during a job and during a workflow's task. */

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { everyChild } from '../../../tools/harness/realNode.ts';
import type { ShopSettings, WorkRun } from './records.ts';

const script = join(import.meta.dirname, 'worker.ts');

export class KilledWorker {
  /** The runs during which it was killed. */
  readonly killed: WorkRun[] = [];
  readonly #settings: ShopSettings;
  readonly #report: (run: WorkRun) => void;
  readonly #complain: (words: string) => void;
  #child: ChildProcess;
  #killFrom = Number.POSITIVE_INFINITY;

  constructor(settings: ShopSettings, report: (run: WorkRun) => void, complain: (words: string) => void) {
    this.#settings = settings;
    this.#report = report;
    this.#complain = complain;
    this.#child = this.#start();
  }

  beginKills(): void {
    this.#killFrom = 0;
  }
  endKills(): void {
    this.#killFrom = Number.POSITIVE_INFINITY;
  }
  stop(): void {
    this.#child.kill('SIGKILL');
  }

  #start(): ChildProcess {
    const child = fork(script, [JSON.stringify(this.#settings)], {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    everyChild.add(child);
    let stderr = '';
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-2_000);
    });
    child.on('message', (run: WorkRun) => {
      this.#report(run);
      if (Date.now() >= this.#killFrom && run.kind === (this.killed.length % 2 === 0 ? 'job' : 'reserve'))
        this.#kill(run);
    });
    child.on('close', (code, signal) => {
      everyChild.delete(child);
      if (!child.killed) this.#complain(`a shop's worker exited with ${code ?? signal}: ${stderr}`);
    });
    return child;
  }

  #kill(run: WorkRun): void {
    this.stop();
    this.killed.push(run);
    // The lost work runs again before the next kill, so it is not suspected of crashing its workers.
    this.#killFrom = Date.now() + 2 * this.#settings.leaseMs + 5_000;
    this.#child = this.#start();
  }
}
