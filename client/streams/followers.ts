/**
 * Bounds what a client's waits for workflow results ask of the nodes, so that they leave room for writes and claims. Each follows a stream.
 *
 * - Only a limited number of followers long-poll. The others are *parked*: they have no call open, and read when they are woken.
 * - One follower of `a/*` wakes all parked followers of streams below `a/`. It is only a hint, because the token may not allow it, and it
 *   does not see a stream being closed or deleted. So a parked follower also reads about as often as it would repeat a long poll.
 * - Their reads take turns, because a node starts the calls of a socket in order, and a write would wait behind all of them.
 */
import { firstReadTryMs, maxFollowerReads, maxLongPolls, parkedMs } from '../limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { onAbort, type Signal, Stop, sleep, within } from '../runtime/waiting.ts';

/** Follows a prefix from now on. The first page comes at once. */
type FollowPrefix = (
  prefix: string,
  signal: AbortSignal,
) => AsyncIterable<{ readonly messages: readonly { readonly stream: string }[] }>;

interface Watch {
  /** The functions that wake the parked followers, by stream. */
  readonly streams: Map<string, Set<() => void>>;
  readonly stop: AbortController;
}

class Turns {
  readonly #runtime: Runtime;
  /** The functions that start the reads that wait for their turn, oldest first. */
  readonly #queued = new Set<() => void>();
  #reads = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Calls `read` when its turn comes or the signal aborts. A read that is stuck passes its turn on after a while. */
  run<R>(read: () => Promise<R>, signal: Signal): Promise<R> {
    return new Promise((resolve) => {
      const start = async (): Promise<void> => {
        unsubscribe();
        this.#queued.delete(start);
        this.#reads++;
        const reading = read();
        resolve(reading);
        await within(this.#runtime, firstReadTryMs, reading).catch(() => {});
        if (--this.#reads < maxFollowerReads) this.#queued.values().next().value?.();
      };
      const unsubscribe = onAbort(signal, start);
      if (this.#reads < maxFollowerReads || signal.aborted) void start();
      else this.#queued.add(start);
    });
  }
}

export class Followers {
  readonly reads: Turns;
  /** The reads that will probably find nothing have their own turns, so that they do not delay the others. */
  readonly #checks: Turns;
  readonly #runtime: Runtime;
  readonly #followPrefix: FollowPrefix;
  readonly #watches = new Map<string, Watch>();
  #longPolls = 0;

  constructor(runtime: Runtime, followPrefix: FollowPrefix) {
    this.#runtime = runtime;
    this.reads = new Turns(runtime);
    this.#checks = new Turns(runtime);
    this.#followPrefix = followPrefix;
  }

  /** Returns the function with which an up-to-date follower waits for its next page. That page may be empty. */
  waiter<R>(name: string, ended: AbortSignal, longPoll: () => Promise<R>, read: () => Promise<R>): () => Promise<R> {
    const hasRoom = (): boolean => this.#longPolls < maxLongPolls;
    /** Exists while the follower is parked. It is replaced before the news is read, so that a message during that read is not missed. */
    let woken: Stop | undefined;
    let unwatch: (() => void) | undefined;
    const wake = (): void => woken?.abort();
    const unpark = (): void => {
      wake();
      unwatch?.();
      woken = undefined;
      unwatch = undefined;
    };
    const readNews = (): Promise<R> => {
      if (!ended.aborted) woken = new Stop();
      return read();
    };
    onAbort(ended, unpark);
    return async () => {
      if (woken && !hasRoom()) await sleep(this.#runtime, parkedMs * (0.5 + this.#runtime.random()), woken);
      ended.throwIfAborted();
      if (hasRoom()) {
        unpark();
        this.#longPolls++;
        return longPoll().finally(() => this.#longPolls--);
      }
      unwatch ??= this.#watch(name, wake);
      woken ??= new Stop();
      const checked = await this.#checks.run(async () => (woken?.aborted ? undefined : read()), woken);
      return checked ?? this.reads.run(readNews, ended);
    };
  }

  /** Calls `wake` whenever the stream may have new messages, until the returned function is called. */
  #watch(stream: string, wake: () => void): () => void {
    const prefix = `${stream.split('/')[0]}/*`;
    const known = this.#watches.get(prefix);
    const watch: Watch = known ?? { streams: new Map(), stop: new AbortController() };
    const wakes = watch.streams.get(stream) ?? new Set();
    watch.streams.set(stream, wakes.add(wake));
    this.#watches.set(prefix, watch);
    if (!known) void this.#run(prefix, watch);
    return () => {
      wakes.delete(wake);
      if (wakes.size === 0) watch.streams.delete(stream);
      if (watch.streams.size > 0) return;
      this.#watches.delete(prefix);
      watch.stop.abort();
    };
  }

  async #run(prefix: string, { streams, stop: { signal } }: Watch): Promise<void> {
    while (!signal.aborted) {
      try {
        let isFirst = true;
        for await (const { messages } of this.#followPrefix(prefix, signal)) {
          // Any stream may have got a message before the watch began.
          const changed = isFirst ? streams.keys() : messages.map(({ stream }) => stream);
          for (const stream of changed) for (const wake of streams.get(stream) ?? []) wake();
          isFirst = false;
        }
      } catch {} // If the error concerns the followers too, their own reads will get it.
      await sleep(this.#runtime, parkedMs, signal);
    }
  }
}
