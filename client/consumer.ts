/**
 * Implements `consume()`: the workers of a consumer group.
 *
 *   claim --> handle one message after the other, and renew the lease --> ack or fail, with all results --> claim
 *
 * Nodes accept results only together with the current lease (R53, R54). So whatever a worker repeats or sends too late, the results
 * of a message are in the log once.
 */
import { LogError } from './errors.ts';
import { GroupCalls, type Lease } from './groupCalls.ts';
import { reasonOf } from './reasons.ts';
import { Results } from './results.ts';
import type { StreamSource } from './streamCalls.ts';
import { envelopeOf } from './streamReader.ts';
import { Attempts } from './tries.ts';
import type { Consumer, Handler, WorkerOptions } from './types.ts';
import { onAbort, sleep, within } from './waiting.ts';
import type { Busy } from './writer.ts';

/** Handlers that never wait would starve the event loop, and with it the renewals, so a worker yields this often. */
const yieldEveryMs = 100;
/** These concern one stream, so the worker goes on. A claim gets STREAM_… or BODY_TOO_LARGE if a dead letter is refused (R56). */
const passingCodes = /^(LEASE_LOST|KEY_EXPIRED|STREAM_|BODY_TOO_LARGE)/;
/** An acknowledgement that is refused with one of these would succeed once an operator has made room. */
const noRoomCodes = /^STREAM_(LIMIT|FULL)/;
/** With these, the results themselves are wrong, or too large for a proxy. No other refusal is the fault of a message. */
const isAboutResults = ({ code, message }: LogError): boolean =>
  /^(STREAM_|OFFSET_|PARAMETER_|MALFORMED_|NOT_UTF8)|_TOO_LARGE/.test(code) || message.startsWith('HTTP 413');
/** The pauses between attempts to acknowledge start at about 1.6 s, the sixth step of the client's back-off. */
const noRoomPauses = 5;

export type Consume = <V>(source: StreamSource, group: string, options: WorkerOptions, handle: Handler<V>) => Consumer;

/** `nameOf` gives the default name of this process in consumer groups. */
export const consumeAs =
  (nameOf: () => string): Consume =>
  (source, group, options, handle) =>
    consume(source, group, { ...options, worker: options.worker ?? nameOf() }, handle);

function consume<V>(source: StreamSource, group: string, options: WorkerOptions, handle: Handler<V>): Consumer {
  const { nodes, closing, busy } = source;
  const { max, concurrency = 1, handlerMs = 300_000, worker = '' } = options;
  if (!(Number.isInteger(concurrency) && concurrency > 0 && handlerMs > 0 && typeof handle === 'function'))
    throw new TypeError('consume needs a handler, and concurrency and handlerMs must be positive');
  const stopping = new AbortController();
  /** Aborts when `close()` has waited long enough. */
  const abandoned = new AbortController();
  const calls = new GroupCalls(source, group, stopping.signal, abandoned.signal);
  const stop = (): void => stopping.abort();
  /** The calls of the handler that are running, except those that were left behind. */
  const running = new Set<Promise<unknown>>();
  const report = (error: Error): void => nodes.notice(`group ${group}: ${error.message}`, error);

  /** Handles a lease's messages and settles it. `cancel` aborts if the lease is lost, or if a handler takes too long. */
  async function work({ lease, failures, messages, receipt }: Lease, cancel: AbortController): Promise<void> {
    const { signal } = cancel;
    const results = new Results();
    let handled = receipt;
    let current = receipt;
    let deadline = performance.now() + handlerMs;
    const handleAll = async (): Promise<true> => {
      let yieldedAt = performance.now();
      for (const message of messages) {
        current = message.receipt;
        deadline = performance.now() + handlerMs;
        if (performance.now() > yieldedAt + yieldEveryMs) {
          await sleep(0);
          yieldedAt = performance.now();
        }
        if (stopping.signal.aborted || signal.aborted) break;
        const appends = (await handle({ ...envelopeOf<V>(message), lease, failures, signal })) ?? [];
        if (signal.aborted) break;
        if (!Array.isArray(appends)) throw new TypeError('a handler must return a list of appends, or nothing');
        if (results.add(appends)) handled = current;
        else if (handled === receipt) throw new Error('the results do not fit in one write');
        else break;
      }
      return true;
    };

    let failure: string | undefined;
    const handling = Promise.resolve().then(handleAll);
    running.add(handling);
    try {
      // One timer serves the whole lease. A handler that ignores its signal is left behind.
      while (!(await within(Math.max(deadline - performance.now(), 0), handling, signal)) && !signal.aborted) {
        if (performance.now() < deadline) continue;
        cancel.abort(new LogError('TIMEOUT', `the handler took more than ${handlerMs} ms`));
        throw signal.reason;
      }
    } catch (error) {
      // Closing the client makes a handler's own calls fail, and that is not the message's fault.
      if (!closing.aborted || Object(error).code !== 'CLOSED') {
        failure = reasonOf(error);
        handled = current;
        report(new Error(`a message of ${messages[0]?.stream} failed: ${failure}`, { cause: error }));
      }
    }
    running.delete(handling);
    if (signal.aborted && failure === undefined) throw signal.reason;

    for (;;) {
      const error = await calls.settle(handled, results.joined(), failure).then(
        () => {},
        (refusal: LogError) => refusal,
      );
      if (!error) return;
      if (/^(LEASE_LOST|KEY_EXPIRED|TIMEOUT)/.test(error.code)) throw error;
      if (noRoomCodes.test(error.code) && !stopping.signal.aborted) {
        report(new Error(`the results of ${messages[0]?.stream} wait for room: ${error.message}`, { cause: error }));
        await nodes.pause(noRoomPauses, stopping.signal);
      } else if (isAboutResults(error) && !noRoomCodes.test(error.code)) {
        // Any of the messages may have caused the refusal. The next leases hold one each, which finds the culprit (R55).
        await calls.settle(receipt, [], reasonOf(error));
        return report(error);
      } else {
        await calls.settle(receipt, []); // This gives the messages back without a failure.
        throw error;
      }
    }
  }

  async function loop(leaseMs: number): Promise<void> {
    while (!stopping.signal.aborted) {
      try {
        const lease = await calls.claim(worker, max);
        if (lease) await calls.holding(lease, leaseMs, (cancel) => work(lease, cancel));
      } catch (error) {
        if (!passingCodes.test((error as LogError).code)) throw error;
        report(error as LogError);
      }
    }
  }

  async function run(): Promise<void> {
    const settings = await calls.put(options);
    if (!settings) return;
    const loops = Array.from({ length: concurrency }, () => loop(settings.lease_ms));
    // The first error stops the other loops, and is thrown once they have settled their leases.
    await Promise.all(loops).finally(() => {
      stop();
      return Promise.allSettled(loops);
    });
  }

  const unsubscribe = onAbort(closing, stop);
  const done = run().finally(() => {
    busy.delete(task);
    unsubscribe();
  });
  const task: Busy = {
    idle: done,
    abandon: (reason) => abandoned.abort(new Attempts('read').aborted(reason)),
    drain: () => {
      stop();
      return [...running];
    },
  };
  busy.add(task);
  done.catch(report); // This also keeps the rejection from being unhandled.
  return {
    done,
    stop: () => {
      stop();
      return done;
    },
  };
}
