/**
 * SimulatedProcess: one run of a simulated node, from its start to its crash. It models what the operating system can do to a
 * process: pause it (SIGSTOP, a long GC, a VM migration) or kill it. Its `clock` is the node's Clock port, and the simulated
 * network and disk reach the node through `deliver`.
 *
 * - While the process is paused, none of the node's code runs. On resume, overdue timers fire first, in due order, followed by
 *   the held deliveries in their order. This is libuv's order, and the worst case for R20 (read the sockets before suspecting a
 *   peer).
 * - After `kill`, none of the node's code ever runs again.
 * - The node's clock has its own rate and start time, and never goes back. When a timer fires, `now()` is at least its due time,
 *   regardless of rounding.
 */
import type { Clock, Disk, DiskCallback, DiskFile } from '../../actors/ports.ts';

export interface ProcessOptions {
  /** The rate of this node's clock: 1.001 gains one millisecond per second. Default: 1. */
  readonly rate?: number;
  /** The initial reading of this node's clock. Default: the current time of the world's clock. */
  readonly startsAt?: number;
}

interface NodeTimer {
  readonly callback: () => void;
  readonly dueAt: number;
  outer: unknown;
  cleared: boolean;
}

let processes = 0;

export class SimulatedProcess {
  /** A name that is unique to this process. */
  readonly name = `process ${++processes}`;
  readonly clock: Clock;
  /** Called before any of the process's code runs. */
  onEntry: () => void = () => {};
  readonly #world: Clock;
  readonly #overdue: NodeTimer[] = [];
  readonly #delivered: (() => void)[] = [];
  /** The latest time that this node's clock has returned. */
  #shown: number;
  #paused = false;
  #alive = true;
  #draining = false;

  constructor(world: Clock, options: ProcessOptions = {}) {
    const { rate = 1, startsAt = world.now() } = options;
    const bornAt = world.now();
    this.#world = world;
    this.#shown = startsAt;

    const now = (): number => {
      this.#shown = Math.max(this.#shown, startsAt + (world.now() - bornAt) * rate);
      return this.#shown;
    };
    this.clock = {
      now,
      setTimeout: (callback, delayMs) => {
        const timer: NodeTimer = { callback, dueAt: now() + Math.max(0, delayMs), outer: undefined, cleared: false };
        if (this.#alive) timer.outer = world.setTimeout(() => this.#fire(timer), delayMs / rate);
        return timer;
      },
      clearTimeout: (id) => {
        const timer = id as NodeTimer | null | undefined;
        if (!timer) return;
        timer.cleared = true; // It may already be in the overdue queue.
        world.clearTimeout(timer.outer);
      },
    };
  }

  get alive(): boolean {
    return this.#alive;
  }
  get paused(): boolean {
    return this.#paused;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    this.#drainSoon();
  }

  kill(): void {
    this.#alive = false;
    this.#overdue.length = 0;
    this.#delivered.length = 0;
  }

  /**
   * Runs a callback from outside: immediately if the process is running, on resume if it is paused, and never if it was killed.
   */
  deliver(callback: () => void): void {
    if (!this.#alive) return;
    if (this.#paused || this.#delivered.length > 0)
      this.#delivered.push(callback); // Queue it after the waiting ones to preserve the order.
    else this.#enter(callback);
  }

  #enter(callback: () => void): void {
    this.onEntry();
    callback();
  }

  #fire(timer: NodeTimer): void {
    if (!this.#alive) return;
    if (this.#paused || this.#overdue.length > 0) this.#overdue.push(timer);
    else this.#run(timer);
  }

  #run(timer: NodeTimer): void {
    this.#shown = Math.max(this.#shown, timer.dueAt); // Rounding must not make the timer appear early.
    this.#enter(timer.callback);
  }

  /** Runs each held callback in its own simulation step, so that checkers can run and another pause can happen in between. */
  #drainSoon(): void {
    if (this.#draining || this.#overdue.length + this.#delivered.length === 0) return;
    this.#draining = true;
    this.#world.setTimeout(() => {
      this.#draining = false;
      if (!this.#alive || this.#paused) return;
      const timer = this.#overdue.shift();
      try {
        const delivery = timer ? undefined : this.#delivered.shift();
        if (delivery) this.#enter(delivery);
        else if (timer && !timer.cleared) this.#run(timer);
      } finally {
        this.#drainSoon();
      }
    }, 0);
  }
}

/** Wraps a disk so that its callbacks go through the process. A paused process receives them when it resumes. */
export function diskSeenBy(process: SimulatedProcess, disk: Disk): Disk {
  const soon =
    <T>(done: DiskCallback<T>): DiskCallback<T> =>
    (outcome) =>
      process.deliver(() => done(outcome));
  const file = (opened: DiskFile): DiskFile => ({
    name: opened.name,
    bytes: opened.bytes,
    read: (offset, length, done) => opened.read(offset, length, soon(done)),
    write: (offset, parts, done) => opened.write(offset, parts, soon(done)),
    close: () => opened.close(),
  });
  const opening = (done: DiskCallback<DiskFile>): DiskCallback<DiskFile> =>
    soon((outcome) => done(outcome.ok ? { ok: true, value: file(outcome.value) } : outcome));
  return {
    list: (done) => disk.list(soon(done)),
    create: (name, bytes, done) => disk.create(name, bytes, opening(done)),
    open: (name, done) => disk.open(name, opening(done)),
    rename: (from, to, done) => disk.rename(from, to, soon(done)),
    remove: (name, done) => disk.remove(name, soon(done)),
    shorten: (name, bytes, done) => disk.shorten(name, bytes, soon(done)),
    space: (done) => disk.space(soon(done)),
  };
}
