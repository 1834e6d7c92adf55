/**
 * The benchmark's handle on a load generator process.
 *
 *   const load = await LoadProcess.start('ours', 'http', job);
 *   await load.mark();  …  const seen = await load.look();  await load.end();
 *
 * Every process started here is killed, at the latest when this process exits.
 */

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Endpoint } from '../systems/systems.ts';
import { endChild, tracked } from './children.ts';
import type { EngineJob, LoadStats } from './engine.ts';
import type { Percentiles } from './histogram.ts';
import type { DeliveryJob, LoadCommand, LoadReply } from './loadMessages.ts';

const script = join(import.meta.dirname, 'loadProcess.ts');

export class LoadProcess {
  #started: ChildProcess | undefined;
  readonly #waiting: { resolve(told: LoadReply): void; reject(error: Error): void }[] = [];
  #exit: Error | undefined;

  /** The process starts when it is first needed, because most sides of a comparison never use theirs. */
  get #child(): ChildProcess {
    if (this.#started) return this.#started;
    this.#started = tracked(fork(script, [], { execArgv: [] }));
    this.#started.on('message', (told: LoadReply) => {
      const waiting = this.#waiting.shift();
      if (told.type === 'failed') waiting?.reject(new Error(`load generator: ${told.words}`));
      else waiting?.resolve(told);
    });
    this.#started.on('exit', (code, signal) => {
      this.#exit = new Error(`the load generator exited: ${signal ?? code}`);
      for (const { reject } of this.#waiting.splice(0)) reject(this.#exit);
    });
    return this.#started;
  }

  static async start(system: string, way: string, job: EngineJob): Promise<LoadProcess> {
    const load = new LoadProcess();
    try {
      await load.begin(system, way, job);
      return load;
    } catch (error) {
      await load.end();
      throw error;
    }
  }

  async begin(system: string, way: string, job: EngineJob): Promise<void> {
    await this.#ask({ type: 'load', system, way, job });
  }
  /** Closes the load's connections. The process can then begin another load. */
  async stop(): Promise<void> {
    this.resume();
    await this.#ask({ type: 'stop' });
  }
  /** Freezes the process, with its connections open. */
  suspend(): void {
    this.#child.kill('SIGSTOP');
  }
  resume(): void {
    this.#child.kill('SIGCONT');
  }

  async mark(): Promise<void> {
    await this.#ask({ type: 'mark' });
  }
  look(): Promise<LoadStats> {
    return this.#seen({ type: 'look' });
  }
  /** Resolves when all `messages` of the job have been acknowledged. */
  finished(): Promise<LoadStats> {
    return this.#seen({ type: 'finish' });
  }
  async end(): Promise<void> {
    if (this.#started) await endChild(this.#started);
  }

  async deliver(system: string, way: string, job: DeliveryJob): Promise<Percentiles> {
    const told = await this.#ask({ type: 'deliver', system, way, job });
    if (told.type !== 'delivered') throw new Error(`unexpected reply from the load generator: ${told.type}`);
    return told.latencyMs;
  }
  async read(system: string, at: Endpoint): Promise<{ readonly messages: number; readonly ms: number }> {
    const told = await this.#ask({ type: 'read', system, at });
    if (told.type !== 'read') throw new Error(`unexpected reply from the load generator: ${told.type}`);
    return told;
  }

  async #seen(order: LoadCommand): Promise<LoadStats> {
    const told = await this.#ask(order);
    if (told.type !== 'seen') throw new Error(`unexpected reply from the load generator: ${told.type}`);
    return told.seen;
  }
  /** Replies arrive in request order, except the reply to `finish`. Do not send anything else while waiting for that one. */
  #ask(order: LoadCommand): Promise<LoadReply> {
    return new Promise((resolve, reject) => {
      if (this.#exit) return reject(this.#exit);
      this.#waiting.push({ resolve, reject });
      this.#child.send(order, (error) => {
        if (error) reject(error);
      });
    });
  }
}
