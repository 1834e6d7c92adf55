/**
 * Remembers the addresses that a client has just failed to connect to, so that hundreds of calls cost little in an outage. Browsers do
 * not say whether a connection was made, so their entry point leaves this out.
 */
import type { Runtime } from '../runtime/runtime.ts';
import type { Failure } from './failure.ts';

/** For this many rounds, a call makes all its attempts itself. */
const roundsAlone = 4;
/** For this long, a failure to connect also counts for the other calls. */
const unreachedMs = 100;

export class UnreachedNodes {
  readonly #runtime: Runtime;
  /** For each address, the last attempt that could not connect, and its monotonic time. */
  readonly #last = new Map<string, { readonly at: number; readonly failure: Failure }>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Call this for each attempt that threw. */
  note(url: string, failure: Failure): void {
    const { code, outcome } = failure.error;
    if (code === 'UNREACHABLE' && outcome === 'not_done')
      this.#last.set(url, { at: this.#runtime.monotonicNow(), failure });
  }

  /** Returns the failure that a call in this round should take instead of making an attempt, if there is one. */
  failureAt(url: string, round: number): Failure | undefined {
    const last = round >= roundsAlone ? this.#last.get(url) : undefined;
    return last && this.#runtime.monotonicNow() < last.at + unreachedMs ? last.failure : undefined;
  }
}

export const newUnreached = (runtime: Runtime): UnreachedNodes => new UnreachedNodes(runtime);
