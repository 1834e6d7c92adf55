/** One call of a handler: what it gets, and what it leaves besides its result. */

import { LogError } from '../errors.ts';
import { whenAborted } from '../runtime/waiting.ts';
import { appendAll } from '../streams/calls.ts';
import { readStream } from '../streams/reader.ts';
import type { Append, Delivery } from '../types.ts';
import type { LeaseControl } from '../workers/plan.ts';
import { checkJson } from './checks.ts';
import type { QueueContext } from './context.ts';
import { isOutcome, type JobMessage, lastAppend, placeOf } from './layout.ts';
import type { RunningJob } from './types.ts';

/** A job that has run this long, and has asked for its signal, begins to watch its record for a cancellation. */
const watchAfterMs = 250;
const noHeaders = Object.freeze({});

export class Run {
  readonly attached: Append[] = [];
  isCancelled = false;
  hasFailed = false;
  readonly #context: QueueContext;
  readonly #delivery: Delivery<unknown>;
  readonly #lease: LeaseControl;
  readonly #id: string;
  /** The runs of a schedule have no record. */
  readonly #record: string | undefined;
  #abort: AbortController | undefined;
  #stopWatching: (() => void) | undefined;
  #isOver = false;
  #newestProgress: unknown;
  /** The write of `#newestProgress`, while it waits for the one before it. */
  #nextReport: Promise<void> | undefined;
  #lastReport: Promise<unknown> | undefined;

  constructor(
    context: QueueContext,
    delivery: Delivery<unknown>,
    lease: LeaseControl,
    id: string,
    record: string | undefined,
  ) {
    this.#context = context;
    this.#delivery = delivery;
    this.#lease = lease;
    this.#id = id;
    this.#record = record;
  }

  jobWith({ value, headers = noHeaders }: JobMessage, addedAt: Date): RunningJob<never> {
    const { stream, tenant, failures, replayed, time } = this.#delivery;
    // A dead letter keeps only the time at which its schedule fired.
    const isReplayedRun = replayed && placeOf(this.#context.layout, stream).folder === 'schedules';
    const due = this.#delivery.due ?? (isReplayedRun ? time : undefined);
    const job = {
      id: this.#id,
      value: value as never,
      headers,
      tenant,
      failures,
      addedAt,
      due,
      progress: (progress: unknown) => this.#report(progress),
      attach: (...appends: Append[]) => this.#attach(appends),
    };
    Object.defineProperty(job, runKey, { value: this });
    return Object.defineProperty(job, 'signal', signalProperty) as RunningJob<never>;
  }

  end(): void {
    this.#isOver = true;
    this.#stopWatching?.();
  }

  #attach(appends: readonly Append[]): void {
    if (this.#isOver)
      throw new TypeError('attach was called after the handler had returned; await the work that calls it');
    if (!appends.every((append) => typeof append?.stream === 'string'))
      throw new TypeError("attach takes appends, such as what a queue's prepare returns");
    const others = appends.filter(({ stream, ifNew }) => !(ifNew && stream === this.#record));
    if (others.length < appends.length)
      this.#lease.warn(
        'has attached a job with its own id. That id is taken, so nothing is added; give each round a new id',
      );
    this.attached.push(...others);
  }

  /** It never throws or rejects. Progress is often reported from a callback, where that would end the process. */
  async #report(progress: unknown): Promise<void> {
    const { layout, source } = this.#context;
    // Another try may be running by now, and its progress is the one that counts.
    if (this.hasFailed || this.#delivery.signal.aborted) return;
    const warn = (error: unknown): void => this.#lease.warn('goes on, but its progress was not stored', error);
    try {
      checkJson(progress, 'progress');
    } catch (error) {
      return warn(error);
    }
    this.#newestProgress = progress ?? null;
    const write = async (): Promise<void> => {
      this.#nextReport = undefined;
      await appendAll(source(), [lastAppend(layout, layout.streamOf(this.#id, 'progress'), this.#newestProgress)], {});
    };
    this.#nextReport ??= Promise.resolve(this.#lastReport).then(write).catch(warn);
    this.#lastReport = this.#nextReport;
    return this.#nextReport;
  }

  get signal(): AbortSignal {
    if (this.#abort) return this.#abort.signal;
    const abort = new AbortController();
    const { signal } = this.#delivery;
    this.#abort = abort;
    const record = this.#record;
    if (record && !this.#isOver)
      this.#stopWatching = this.#context.source().runtime.setTimer(watchAfterMs, () => {
        // If this fails, the result is still refused.
        this.#watch(record, abort).catch(() => {});
      });
    whenAborted(signal, () => {
      this.#stopWatching?.(); // The handler may ignore its signal, and never end.
      abort.abort(signal.reason);
    });
    return abort.signal;
  }

  async #watch(stream: string, abort: AbortController): Promise<void> {
    const watching = new AbortController();
    this.#stopWatching = () => watching.abort();
    whenAborted(abort.signal, this.#stopWatching);
    for await (const { value } of readStream(this.#context.source(), stream, { signal: watching.signal }, true)) {
      if (!isOutcome(value) || value.state !== 'cancelled') continue;
      this.isCancelled = true;
      return abort.abort(new LogError('JOB_CANCELLED', `${stream} has been cancelled`, { stream }));
    }
  }
}

const runKey = Symbol();
/** A signal takes longer to make than many handlers run, so it is made on demand. All jobs share this getter. */
const signalProperty = {
  enumerable: true,
  get(this: { readonly [runKey]: Run }): AbortSignal {
    return this[runKey].signal;
  },
};
