/** Lets the calls that share a key run one after another. */

import { LogError } from '../common/errors.ts';
import { Attempts } from '../connection/attempts.ts';
import { isWorker } from '../runtime/cloudflare.ts';
import { deadlineOf } from '../runtime/deadline.ts';
import type { Signal } from '../runtime/waiting.ts';
import type { AppendOptions } from '../types.ts';
import type { StreamSource } from './calls.ts';

type TurnOptions = Omit<AppendOptions, 'signal'> & { readonly signal?: Signal | undefined };

export class Turns {
  readonly #newest = new Map<string, Promise<void>>();
  readonly #lateText: string;

  /** @param lateText The error of a call whose turn does not come in time. */
  constructor(lateText: string) {
    this.#lateText = lateText;
  }

  /** `options` bound the wait for the earlier calls. */
  run<R>(source: StreamSource, keys: readonly string[], options: TurnOptions, call: () => Promise<R>): Promise<R> {
    // A request of a Cloudflare Worker must not wait for a promise of another.
    if (isWorker) return call();
    const earlier = keys.flatMap((key) => this.#newest.get(key) ?? []);
    const calling = earlier.length > 0 ? this.#after(source, Promise.all(earlier), options, call) : call();
    const ended = Promise.allSettled([...earlier, calling]).then(() => {
      for (const key of keys) if (this.#newest.get(key) === ended) this.#newest.delete(key);
    });
    for (const key of keys) this.#newest.set(key, ended);
    return calling;
  }

  async #after<R>(
    source: StreamSource,
    earlier: Promise<unknown[]>,
    options: TurnOptions,
    call: () => Promise<R>,
  ): Promise<R> {
    const { signal } = options;
    const deadline = deadlineOf(source, options);
    const halfMs = deadline.leftMs / 2;
    if (await deadline.wait(earlier, signal)) {
      // A call that has spent most of its time here must not blame the nodes.
      const isLate = deadline.leftMs < halfMs;
      return call().catch((error) => {
        throw isLate && error?.code === 'TIMEOUT' ? new LogError('TIMEOUT', this.#lateText, error) : error;
      });
    }
    if (signal?.aborted) throw new Attempts('write').aborted(signal.reason);
    // With an idempotency key, an earlier call may have made this write.
    throw new LogError('TIMEOUT', this.#lateText, { outcome: options.key === undefined ? 'not_done' : 'unknown' });
  }
}
