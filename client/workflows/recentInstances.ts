/** The histories that a worker has read last. It then needs only the newer messages, and folds each of them once. */

import type { History } from './history.ts';
import { type Instance, isOver } from './instance.ts';
import type { Bounds, Instances } from './instances.ts';

const maxRemembered = 2_000;

export class RecentInstances {
  readonly #instances: Instances;
  /** The oldest comes first. */
  readonly #histories = new Map<string, History>();

  constructor(instances: Instances) {
    this.#instances = instances;
  }

  /** Reads the instance, unless it is known up to `offset` already. */
  async read(stream: string, bounds: Bounds, offset?: string): Promise<History> {
    const known = this.#histories.get(stream);
    if (known && offset !== undefined && known.offset >= offset) return known;
    const history = await this.#instances.read(stream, bounds, known);
    this.#histories.delete(stream);
    if (!isFinished(history.recorded)) this.#histories.set(stream, history);
    if (this.#histories.size > maxRemembered) this.forget(this.#histories.keys().next().value as string);
    return history;
  }

  forget(stream: string): void {
    this.#histories.delete(stream);
  }
}

const isFinished = (instance: Instance | null): boolean => instance !== null && isOver(instance);
