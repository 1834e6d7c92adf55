/**
 * Gives a simulated process two traits of Node's event loop that the other simulations do without.
 *
 * - A timer's callback runs in the `AsyncLocalStorage` context that set it, and a socket's events run in the one that opened it.
 * - Code can compute. Its process's clock then runs ahead at once, and no timer fires and nothing is read until the world has caught
 *   up. What the process writes meanwhile leaves at the time that its own clock showed.
 */
import { AsyncResource } from 'node:async_hooks';
import type { Clock } from '../../../../actors/ports.ts';
import type { End } from '../link.ts';
import type { AppProcess } from '../machine.ts';

/** `AsyncResource.bind` does the same, but takes many times as long. */
function inThisContext<Args extends unknown[]>(callback: (...args: Args) => void): (...args: Args) => void {
  const resource = new AsyncResource('simulated');
  return (...args) => resource.runInAsyncScope(callback, undefined, ...args);
}

export class EventLoop {
  readonly #process: AppProcess;
  readonly #world: Clock;
  /** The writes that the world has yet to see. */
  readonly #outbox: (() => void)[] = [];
  #busyUntil = 0;

  constructor(process: AppProcess) {
    const { link, world } = process.machine;
    this.#process = process;
    this.#world = world.nodes.cluster.clock;
    const { clock } = process.host.process;
    const { now, setTimeout } = clock;
    clock.now = () => Math.max(now(), this.#busyUntil);
    // What has no delay waits for the end of the pause anyway, and must keep its order.
    clock.setTimeout = (callback, ms) => setTimeout(inThisContext(callback), ms > 0 ? ms + this.#aheadMs : 0);
    const connect = link.connect.bind(link);
    link.connect = (host, server) => this.#adopt(connect(host, server));
  }

  compute(ms: number): void {
    const { process } = this.#process.host;
    const until = process.clock.now() + ms;
    this.#busyUntil = until;
    process.pause();
    this.#world.setTimeout(() => until === this.#busyUntil && process.resume(), this.#aheadMs);
  }

  get #aheadMs(): number {
    return Math.max(0, this.#busyUntil - this.#world.now());
  }

  #adopt(end: End): End {
    const write = end._writev.bind(end);
    const finish = end._final.bind(end);
    end.receive = inThisContext(end.receive.bind(end));
    end._writev = (chunks, done) => this.#send(() => write(chunks, () => {}), done);
    end._final = (done) => this.#send(() => finish(() => {}), done);
    return end;
  }

  #send(write: () => void, done: () => void): void {
    if (this.#aheadMs === 0 && this.#outbox.length === 0) write();
    else {
      this.#outbox.push(write);
      this.#world.setTimeout(() => this.#outbox.shift()?.(), this.#aheadMs);
    }
    done();
  }
}
