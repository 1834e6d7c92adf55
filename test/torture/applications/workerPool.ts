/**
 * The worker processes of a torture run, and the faults that hit them.
 *
 * Kills and pauses follow a schedule of their own, so they overlap with the faults of the nodes. Each one strikes shortly after a
 * worker has received a job, so that the worker is in its handler or is acknowledging. A pause lasts longer than the lease.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { join } from 'node:path';
import { everyChild } from '../../../tools/harness/realNode.ts';
import { now } from '../../support/loadClient.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';
import { pause } from '../../support/waiting.ts';
import type { SharedClientState } from '../clients.ts';
import { urlsOf } from './calls.ts';
import { redeliveries, waitMsMax } from './checks.ts';
import { groupSettings, type JobDelivery } from './records.ts';

const workerScript = join(import.meta.dirname, 'worker.ts');

/** How long a worker may take to stop. This limit only detects hangs. */
const stopWithinMs = 60_000;
/** If a run ends before any job was delivered again, each fault strikes up to this many times in all. */
const strikesMin = 8;

export class WorkerPool {
  readonly deliveries: JobDelivery[] = [];
  kills = 0;
  pauses = 0;
  readonly #crowd: SharedClientState;
  readonly #random: SeededRandom;
  /** The running workers that no fault holds. */
  readonly #free = new Set<ChildProcess>();
  /** The workers that were killed or asked to stop. No other may exit. */
  readonly #ended = new WeakSet<ChildProcess>();
  /** Emits `job` with a worker that has received a healthy job. */
  readonly #events = new EventEmitter();

  constructor(size: number, crowd: SharedClientState, random: SeededRandom) {
    this.#crowd = crowd;
    this.#random = random;
    for (let i = 0; i < size; i++) this.#start();
  }

  /** Kills and pauses workers until the run stops. Even the shortest run gets both faults. */
  async torment(): Promise<void> {
    await Promise.all([this.#repeat('kills', this.#kill), this.#repeat('pauses', this.#pause)]);
  }

  /** Asks each worker to stop, and checks that it does. */
  async stop(): Promise<void> {
    const stopping = [...this.#free].map(async (worker) => {
      this.#free.delete(worker);
      this.#ended.add(worker);
      const timer = setTimeout(() => worker.kill('SIGKILL'), stopWithinMs);
      worker.send('stop');
      const [code, signal] = await once(worker, 'exit');
      clearTimeout(timer);
      if (code !== 0) this.#crowd.recorder.complain(`a worker was asked to stop, but ended with ${code ?? signal}`);
    });
    await Promise.all(stopping);
  }

  #start(): void {
    const worker = fork(workerScript, this.#random.shuffle(urlsOf(this.#crowd.targets)), {
      execArgv: [],
      stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    });
    everyChild.add(worker);
    this.#free.add(worker);
    let stderr = '';
    worker.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr = (stderr + text).slice(-2_000);
    });
    worker.on('message', (delivery: JobDelivery) => {
      this.deliveries.push({ ...delivery, at: now() });
      if (delivery.job.isPoison) return;
      this.#events.emit('job', worker);
    });
    worker.on('close', (code, signal) => {
      everyChild.delete(worker);
      this.#free.delete(worker);
      if (!this.#ended.has(worker)) this.#crowd.recorder.complain(`a worker exited with ${code ?? signal}: ${stderr}`);
    });
  }

  async #repeat(label: string, fault: (worker: ChildProcess, random: SeededRandom) => Promise<void>): Promise<void> {
    const random = this.#random.fork(label);
    const isTooEarly = (strikes: number): boolean => strikes === 0 || (strikes < strikesMin && !redeliveries(this));
    for (let strikes = 0; !this.#crowd.stopping || isTooEarly(strikes); strikes++) {
      const worker = await this.#takeBusyWorker(random.chance(0.5) ? 0 : random.between(0, 40));
      if (!worker) return;
      await fault(worker, random);
      for (const end = now() + random.between(500, 5_000); now() < end && !this.#crowd.stopping;) await pause(50);
    }
  }

  /** Takes a worker `delayMs` after it has received a job. If none gets a job any more, the final checks report why. */
  async #takeBusyWorker(delayMs: number): Promise<ChildProcess | undefined> {
    const signal = AbortSignal.timeout(waitMsMax);
    for (;;) {
      const [worker] = await once(this.#events, 'job', { signal }).catch(() => []);
      if (delayMs > 0) await pause(delayMs);
      if (!worker || this.#free.delete(worker)) return worker;
    }
  }

  readonly #kill = async (worker: ChildProcess): Promise<void> => {
    this.#ended.add(worker);
    if (worker.kill('SIGKILL')) await once(worker, 'exit');
    this.kills++;
    this.#start();
  };

  readonly #pause = async (worker: ChildProcess, random: SeededRandom): Promise<void> => {
    if (!worker.kill('SIGSTOP')) return this.#crowd.recorder.complain('a worker exited just before its pause');
    await pause(groupSettings.leaseMs * random.between(1.1, 2));
    worker.kill('SIGCONT');
    this.pauses++;
    if (worker.connected) this.#free.add(worker);
  };
}
