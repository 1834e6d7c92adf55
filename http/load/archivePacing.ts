/**
 * Slows down readers of the archive while the node has other work. History is practically endless, and one client that reads it at
 * full speed would otherwise take most of the event loop away from the writers.
 *
 * All readers pause together now and then. If the event loop stays busy without them, they go on pausing.
 */
import { setTimeout as sleep } from 'node:timers/promises';

const pauseMs = 4;
const busyUtilization = 0.5;
/** What a busy node gives to all readers together. It costs a few percent of a core. */
const busyBytesPerMs = 2000;
/** A node that was not busy checks again after this long. */
const checkEveryMs = 100;

export class ArchivePacing {
  /** The bytes that readers have been given, and have not yet paused for. */
  #owedBytes = 0;
  #checkAt = 0;
  #pausing: Promise<void> | undefined;

  /** Resolves when a reader may go on with the bytes that it has just read. */
  async pay(bytes: number): Promise<void> {
    if (performance.now() < this.#checkAt) return;
    // A small read, such as a lease of a few messages, does not wait for what large ones owe.
    if (bytes < pauseMs * busyBytesPerMs) return;
    this.#owedBytes += bytes;
    this.#pausing ??= this.#pause();
    await this.#pausing;
  }

  async #pause(): Promise<void> {
    // A node that is busy on average is idle for moments too, so we judge by the whole pause.
    const before = performance.eventLoopUtilization();
    while (this.#owedBytes > 0) {
      const startedAt = performance.now();
      await sleep(pauseMs);
      this.#owedBytes -= (performance.now() - startedAt) * busyBytesPerMs;
      if (performance.eventLoopUtilization(before).utilization >= busyUtilization) continue;
      this.#owedBytes = 0;
      this.#checkAt = performance.now() + checkEveryMs;
    }
    this.#pausing = undefined;
  }
}
