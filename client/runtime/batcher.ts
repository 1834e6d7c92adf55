/**
 * Gathers the calls of one turn of the event loop into a batch, which becomes one request with one key.
 *
 * - If nothing is in flight, a batch closes at the end of its tick. So a lone call waits for nothing.
 * - Otherwise it stays open until the event loop has read all that has arrived, because each request of a web server has a tick of its own.
 * - It also closes when the last batch in flight ends. So nothing hangs if a test has faked `setImmediate`.
 * - It is sent in the async context that has created the batcher, whichever call closes it.
 */
import type { InContext } from './asyncContext.ts';
import type { Runtime } from './runtime.ts';
import { soon } from './soon.ts';

/** The most jobs that nodes take in one batch. */
export const maxBatchMembers = 1_000;
/** A batch of this length fits into a record on a socket, beside its headers. A call that is larger than this is alone in its batch. */
export const maxBatchLength = 38_000;
/** A turn can be long if handlers compute. The calls that have waited this long leave with the next one. */
const maxOpenMs = 5;
/** After a whole batch was refused, for example by a proxy that knows only the other routes, the calls go alone for this long. */
export const refusedForMs = 10_000;

export interface Member {
  readonly json: string;
}

/** Is called when its batch closes. It resolves when all members have their outcome, and must not reject. */
export type Send<M> = (members: readonly M[]) => Promise<void>;

interface OpenBatch<M> {
  readonly members: M[];
  readonly send: Send<M>;
  /** A call that comes after this time is its last. */
  readonly dueAt: number;
  length: number;
}

export class Batcher<M extends Member> {
  readonly #runtime: Runtime;
  readonly #inContext: InContext;
  readonly #prepare: (first: M) => Send<M>;
  readonly #onIdle: (() => void) | undefined;
  #open: OpenBatch<M> | undefined;
  #inFlight = 0;

  /** `prepare` is called when a batch opens, and `onIdle` when none is open or in flight any more. */
  constructor(runtime: Runtime, prepare: (first: M) => Send<M>, onIdle?: () => void) {
    this.#runtime = runtime;
    this.#inContext = runtime.captureContext();
    this.#prepare = prepare;
    this.#onIdle = onIdle;
  }

  add(member: M): void {
    const now = this.#runtime.monotonicNow();
    const { length } = member.json;
    if (this.#open && (this.#open.members.length === maxBatchMembers || this.#open.length + length > maxBatchLength))
      this.close();
    const batch = this.#open ?? this.#openFor(member, now);
    batch.members.push(member);
    batch.length += length + 1;
    if (now > batch.dueAt) this.close();
  }

  /** Sends the open batch now, if there is one. */
  close(): void {
    const batch = this.#open;
    if (!batch) return;
    this.#open = undefined;
    this.#inFlight++;
    void this.#inContext(() => batch.send(batch.members).then(this.#landed));
  }

  #openFor(first: M, now: number): OpenBatch<M> {
    const isIdle = this.#inFlight === 0;
    const dueAt = isIdle ? Infinity : now + maxOpenMs;
    const batch: OpenBatch<M> = { members: [], send: this.#prepare(first), dueAt, length: 0 };
    this.#open = batch;
    if (isIdle) soon(this.#closing(batch));
    else this.#runtime.afterTurn(this.#closing(batch));
    return batch;
  }

  #closing(batch: OpenBatch<M>): () => void {
    return () => {
      if (this.#open === batch) this.close();
    };
  }

  readonly #landed = (): void => {
    if (--this.#inFlight > 0) return;
    if (this.#open) soon(this.#closing(this.#open));
    else this.#onIdle?.();
  };
}
