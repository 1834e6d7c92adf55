/**
 * Warns when handlers wait for jobs of their own queue that cannot start until those handlers have ended.
 *
 * A call of `result()` does not say who has made it. So each handler is awaited by a function with a name of its own, and that name
 * appears in the asynchronous stack trace of such a call. On a runtime without those traces, there is no warning.
 *
 * `AsyncLocalStorage` would answer a different question. A trace shows that the handler awaits the call, whereas a context also flows
 * into work that the handler has only started, which cannot block it. Besides, browsers have no such storage.
 */
import type { Runtime } from '../../runtime/runtime.ts';
import { readAll } from '../../streams/reader.ts';
import type { LeaseControl } from '../../workers/plan.ts';
import type { QueueContext } from '../context.ts';
import type { JobMessage } from '../layout.ts';
import type { Job } from '../types.ts';
import { type WaitWatcher, waitWatchers } from '../waits.ts';

/** A wait is examined after this long, and then again at the same interval. */
const suspiciousMs = 3_000;
const warnEveryMs = 60_000;
const maxFrames = 50;

/** A running handler. */
interface Occupant {
  readonly lease: LeaseControl;
  readonly sequence: string | undefined;
  /** The number of its waits that have become suspicious. */
  waits: number;
}

export class Slot {
  static #count = 0;
  readonly name = `handlerInSlot${++Slot.#count}`;
  readonly run = Object.defineProperty(async (handle: () => unknown) => await handle(), 'name', { value: this.name });
}

/** Formatting a trace takes much longer than taking it, and happens only when `stack` is read. */
export function traceHere(): Error {
  const limit = Reflect.get(Error, 'stackTraceLimit');
  Reflect.set(Error, 'stackTraceLimit', maxFrames);
  const trace = new Error('a wait for a result');
  Reflect.set(Error, 'stackTraceLimit', limit);
  return trace;
}

export class Deadlocks {
  readonly #context: QueueContext;
  readonly #runtime: Runtime;
  readonly #maxRunning: number;
  readonly #free: Slot[] = [];
  /** By the name of their slot. A slot that is free has none. */
  readonly #occupants: Record<string, Occupant | undefined> = {};
  #running = 0;
  #examinedAt = -Infinity;
  #warnedAt = -Infinity;

  /** `maxRunning` is the most handlers that the worker and the queue's limits let run at once. */
  constructor(context: QueueContext, maxRunning: number) {
    this.#context = context;
    this.#runtime = context.source().runtime;
    this.#maxRunning = maxRunning;
  }

  /** Returns the function that ends this. */
  watch(): () => void {
    const watchers = waitWatchers.get(this.#runtime) ?? new Set();
    waitWatchers.set(this.#runtime, watchers.add(this.#noteWait));
    return () => watchers.delete(this.#noteWait);
  }

  /** Run the handler in the slot that this returns, and then leave that. */
  enter(lease: LeaseControl, sequence: string | undefined): Slot {
    const slot = this.#free.pop() ?? new Slot();
    this.#occupants[slot.name] = { lease, sequence, waits: 0 };
    this.#running++;
    return slot;
  }
  leave(slot: Slot): void {
    this.#running--;
    this.#occupants[slot.name] = undefined;
    this.#free.push(slot);
  }

  readonly #noteWait: WaitWatcher = (queue, job) => {
    if (this.#running === 0 || queue !== this.#context.layout.name) return undefined;
    const trace = traceHere();
    let occupant: Occupant | undefined;
    const examine = (): void => {
      if (!occupant) {
        occupant = this.#occupants[/handlerInSlot\d+/.exec(`${trace.stack}`)?.[0] ?? ''];
        if (!occupant) return;
        occupant.waits++;
      }
      // The warning is only a help, so it does not matter if a read fails.
      this.#examine(occupant, job).catch(() => {});
      cancelTimer = this.#runtime.setTimer(suspiciousMs, examine, true);
    };
    let cancelTimer = this.#runtime.setTimer(suspiciousMs, examine, true);
    return () => {
      cancelTimer();
      if (occupant) occupant.waits--;
    };
  };

  async #examine({ lease, sequence }: Occupant, job: Job<unknown>): Promise<void> {
    const { layout, source } = this.#context;
    const now = this.#runtime.monotonicNow();
    const waiting = Object.values(this.#occupants).filter((occupant) => occupant?.waits).length;
    const areAllWaiting = waiting === this.#running && waiting >= this.#maxRunning;
    if (!areAllWaiting && sequence === undefined) return;
    if (now < this.#warnedAt + warnEveryMs || now < this.#examinedAt + suspiciousMs / 30) return;
    this.#examinedAt = now;
    const status = await job.status();
    if (status.state !== 'waiting' || status.waitsFor === 'pause') return;
    const [added] = areAllWaiting ? [] : await readAll<JobMessage>(source(), layout.streamOf(job.id), {});
    if (!areAllWaiting && added?.value.sequence !== sequence) return;
    if (now < this.#warnedAt + warnEveryMs) return;
    this.#warnedAt = now;
    const why = areAllWaiting
      ? `because each of the ${waiting} handlers that this worker can run waits for a job of its own queue`
      : 'because it is in the same sequence';
    lease.warn(
      `waits for the result of the job ${job.id}, which cannot start, ${why}. This is a deadlock. ` +
        'Put the inner jobs into another queue, or attach them instead of waiting',
    );
  }
}
