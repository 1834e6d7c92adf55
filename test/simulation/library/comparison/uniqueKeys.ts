/** Watches with `status()` what becomes of a job that has not begun, when a new job gets its unique key. */
import type { AddedJob } from '../../../../client/types.ts';
import type { Application } from './application.ts';
import type { Addition } from './observations.ts';
import type { Item } from './program.ts';

interface Holder {
  readonly name: string;
  readonly job: AddedJob<string>;
}

const pollMs = 25;

export class UniqueKeys {
  readonly #app: Application;
  /** The last new job with each key. */
  readonly #holders = new Map<string, Holder>();

  constructor(app: Application) {
    this.#app = app;
  }

  /** Call it before the item is added, and call the result with the job that `add` returns. */
  async before({ name, unique }: Item): Promise<((job: AddedJob<string>) => Promise<void>) | undefined> {
    if (!unique) return undefined;
    const holder = this.#holders.get(unique);
    const earlier = await holder?.job.status();
    return async (job) => {
      const addition = this.#app.seen.additions.get(name) as Addition;
      addition.isNew = job.isNew;
      if (!job.isNew) return;
      this.#holders.set(unique, { name, job });
      if (!holder || this.#hasBegun(holder)) return;
      const later = await holder.job.status();
      const wasWaiting = earlier?.state === 'waiting' && later.state === 'waiting';
      const heldMs = later.state === 'running' ? await this.#heldMs(holder, later.worker) : 0;
      addition.twin = { name: holder.name, wasWaiting, heldMs };
    };
  }

  #hasBegun({ name }: Holder): boolean {
    return this.#app.seen.runs.some(({ item }) => item.name === name);
  }

  async #heldMs(holder: Holder, worker: string): Promise<number> {
    const app = this.#app;
    const since = app.now;
    while (!this.#hasBegun(holder)) {
      await app.process.host.sleep(pollMs);
      const status = await holder.job.status();
      if (status.state !== 'running' || status.worker !== worker) break;
    }
    return app.now - since;
  }
}
