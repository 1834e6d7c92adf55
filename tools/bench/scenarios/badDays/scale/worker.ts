/** The benchmark's handle on a worker process that counts its runs. */

import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { tracked } from '../../../engine/children.ts';
import type { QueueSettings } from '../library.ts';

/** What each job does. With `addAnother`, the queue never runs dry. */
export type Conduct = 'succeed' | 'throw' | 'awaitRelease' | 'addAnother';

export interface Plan {
  readonly side: string;
  readonly settings: QueueSettings;
  readonly conduct: Conduct;
}

export type Command = 'count' | 'release' | 'close';

/** The reply to every command: how many runs had begun by the time `at`, and when the first did. */
export interface Tally {
  readonly runs: number;
  readonly firstAt: number;
  readonly at: number;
  /** The CPU time that the process has used since its first run. */
  readonly cpuMs: number;
}

const script = join(import.meta.dirname, 'workerProcess.ts');
const keptStderrChars = 1_000;

export class CountingWorker {
  readonly ready: Promise<unknown>;
  readonly #child: ChildProcess;
  readonly #exited = new AbortController();
  #stderr = '';

  constructor(plan: Plan) {
    const child = fork(script, [JSON.stringify(plan)], { execArgv: [], stdio: ['ignore', 'ignore', 'pipe', 'ipc'] });
    this.#child = tracked(child);
    child.stderr!.on('data', (chunk: Buffer) => {
      this.#stderr = `${this.#stderr}${chunk}`.slice(-keptStderrChars);
    });
    for (const event of ['close', 'error']) child.on(event, () => this.#exited.abort());
    this.ready = this.#answer();
  }

  /** Send one command at a time. */
  ask(command: Command): Promise<Tally> {
    this.#child.send(command);
    return this.#answer();
  }

  /** A worker that was only killed might still be given jobs. */
  async close(): Promise<void> {
    await this.ask('close');
    this.kill();
  }

  kill(): void {
    this.#child.kill('SIGKILL');
  }

  async #answer(): Promise<Tally> {
    const [tally] = await once(this.#child, 'message', { signal: this.#exited.signal }).catch(() => {
      throw new Error(`a worker exited: ${this.#stderr}`);
    });
    return tally;
  }
}
