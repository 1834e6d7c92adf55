/** One process of a generated program. It serves requests and runs workers with the real library, and notes what it observes. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { AppProcess } from '../machine.ts';
import { EventLoop } from './eventLoop.ts';
import type { Addition, Observations, Run } from './observations.ts';
import type { Item, Worker } from './program.ts';

/** Holds the name of the request, the worker or the item on whose behalf code runs. */
export const contexts = new AsyncLocalStorage<string>();

export class Application {
  readonly name: string;
  readonly process: AppProcess;
  readonly seen: Observations;
  readonly #loop: EventLoop;
  readonly #startsAt: number;

  constructor(name: string, process: AppProcess, seen: Observations, startsAt: number) {
    this.name = name;
    this.process = process;
    this.seen = seen;
    this.#loop = new EventLoop(process);
    this.#startsAt = startsAt;
  }

  get now(): number {
    return this.process.host.monotonicNow() - this.#startsAt;
  }

  /** Runs `work` at this time, in a context of its own. */
  async at(atMs: number, context: string, work: () => unknown): Promise<void> {
    await this.process.host.sleep(atMs - this.now);
    await contexts.run(context, work);
  }

  tell(words: string): void {
    this.seen.story.push({ at: this.now, words: `${this.name}: ${words}` });
  }

  /** Call it right before the call that adds these items. Call the result as soon as that has resolved. */
  adding(call: string, items: readonly Item[]): () => void {
    const names = items.map(({ name, unique }) => (unique ? `${name} (${unique})` : name)).join(', ');
    const additions = items.map(({ name }) => {
      const addition: Addition = { call, process: this.name, calledAt: this.now };
      this.seen.additions.set(name, addition);
      return addition;
    });
    this.tell(`${contexts.getStore()} calls ${call} for ${names}`);
    return () => {
      for (const addition of additions) addition.resolvedAt = this.now;
      this.tell(`${call} resolves for ${names}`);
    };
  }

  noteCallback(what: string, worker?: Worker, item?: Item): void {
    this.seen.callbacks.push({ what, at: this.now, context: contexts.getStore(), worker, item });
  }

  /** The body of every handler. `failures` is what the library says about earlier tries, and `more` runs in a try that succeeds. */
  async handle(worker: Worker, item: Item, failures: number, more?: () => Promise<void>): Promise<string> {
    const { name, cost } = item;
    const addition = this.seen.additions.get(name);
    const overtook = addition?.process === this.name && addition.resolvedAt === undefined ? addition.call : undefined;
    const run: Run = { item, worker, beganAt: this.now, endedAt: Infinity, overtook };
    this.seen.runs.push(run);
    this.noteCallback('the handler', worker, item);
    if (!item.unique) this.seen.noteFact(name, `a try after ${failures} failures`);
    this.tell(`${worker.name} begins ${name}, which ${cost.blocks ? 'computes' : 'waits'} for ${cost.ms} ms`);
    try {
      if (cost.blocks) this.#loop.compute(cost.ms);
      else if (cost.ms > 0) await this.process.host.sleep(cost.ms);
      if (failures < item.failures) throw new Error(`${name} fails`);
      if (more) await contexts.run(name, more);
      return `the result of ${name}`;
    } finally {
      run.endedAt = this.now;
      this.tell(`${worker.name} ends ${name}`);
    }
  }
}
