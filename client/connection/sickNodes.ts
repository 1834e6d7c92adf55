/**
 * Which nodes a client stays away from. A node whose disk is slow or hangs, or that keeps crashing, says so in the header `Node-Sick` of
 * every response. It is avoided only while another address works, because a sick node is better than none.
 *
 * To learn when such a node is well again, the client asks its `/health` every five seconds.
 */
import { rememberMs } from '../common/limits.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { Reply } from './request.ts';

export class SickNodes {
  readonly #runtime: Runtime;
  readonly #urls: readonly string[];
  /** What a node has said counts only for a while, because a proxy may hide the /health that would show its recovery. */
  readonly #sickUntil = new Map<string, number>();
  /** The addresses that have failed, and have not succeeded since. */
  readonly #failing = new Set<string>();

  constructor(runtime: Runtime, urls: readonly string[]) {
    this.#runtime = runtime;
    this.#urls = urls;
  }

  /** Returns the node's reason if the client leaves it because of this response. */
  noteResponse(url: string, { status, headers }: Reply): string | null {
    const sickness = headers.get('node-sick');
    const wasSick = this.isSick(url);
    if (status < 300) {
      this.#failing.delete(url);
      this.#sickUntil.delete(url);
    }
    if (sickness) this.#sickUntil.set(url, this.#runtime.monotonicNow() + rememberMs);
    return !wasSick && this.avoids(url) ? sickness : null;
  }
  noteFailure(url: string): void {
    this.#failing.add(url);
  }

  isSick(url: string): boolean {
    const until = this.#sickUntil.get(url);
    return until !== undefined && this.#runtime.monotonicNow() < until;
  }
  avoids(url: string): boolean {
    return this.isSick(url) && this.#urls.some((other) => !this.isSick(other) && !this.#failing.has(other));
  }
}
