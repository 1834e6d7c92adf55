/**
 * Streams the activity of this node's actors in the format of Stately's inspector: JSON messages of the types `@xstate.actor`,
 * `@xstate.event` and `@xstate.snapshot`.
 *
 * It attaches to the actors only while there are listeners. Records are never queued: above `maxUnreadBytes`, or `recordsMax` per
 * second, they are dropped before they are built, and the next record reports how many in `dropped`.
 */
import type { Outlet } from './viewers.ts';

/** Subscribes to actor activity, and returns a function that unsubscribes. `make` builds a record, which is expensive. */
export type Inspect = (take: (make: () => object) => void) => () => void;

const recordsMax = 1000;
const maxUnreadBytes = 1024 * 1024;
const listenersMax = 4;
/** The version of Stately's format, not of this program. */
const formVersion = '0.4.0';

interface Listener {
  readonly outlet: Outlet;
  readonly end: () => void;
  dropped: number;
}

export class Inspector {
  readonly #inspect: Inspect;
  readonly #listeners = new Map<Listener, () => void>();
  #window = { since: 0, count: 0 };
  #id = 0;

  constructor(inspect: Inspect) {
    this.#inspect = inspect;
  }

  get isFull(): boolean {
    return this.#listeners.size >= listenersMax;
  }

  stop(): void {
    for (const { end } of [...this.#listeners.keys()]) end();
  }

  /** Adds a listener, and returns a function that removes it. */
  enter(outlet: Outlet, end: () => void): () => void {
    const listener: Listener = { outlet, end, dropped: 0 };
    const detach = this.#inspect((make) => this.#take(listener, make));
    this.#listeners.set(listener, detach);
    return () => {
      if (this.#listeners.delete(listener)) detach();
    };
  }

  #take(listener: Listener, make: () => object): void {
    if (this.#isTooMuch() || listener.outlet.bufferedAmount > maxUnreadBytes) {
      listener.dropped++;
      return;
    }
    const { dropped } = listener;
    const said = { ...make(), id: `${++this.#id}`, createdAt: `${Date.now()}`, _version: formVersion };
    listener.outlet.send(Buffer.from(JSON.stringify(dropped > 0 ? { ...said, dropped } : said)));
    listener.dropped = 0;
  }

  /** The rate limit is shared by all listeners, because it protects the node's CPU time. */
  #isTooMuch(): boolean {
    const now = performance.now();
    if (now - this.#window.since >= 1000) this.#window = { since: now, count: 0 };
    return ++this.#window.count > recordsMax;
  }
}
