/** The events that one run of a task sends to its instance. They go with the task's outcome, or else one write after another. */
import type { AnyEventObject } from 'xstate';
import { maxMessageBytes } from '../common/limits.ts';
import { byteLength } from '../messages/write.ts';
import { onAbort, type Signal } from '../runtime/waiting.ts';
import type { LeaseControl } from '../workers/plan.ts';
import { notStarted } from './calls.ts';
import { rootId } from './instance.ts';
import type { Instances } from './instances.ts';
import { type Message, messageOf } from './messages.ts';
import { isMismatch } from './mismatch.ts';
import type { ValueScope } from './values.ts';

/** With more than this, the events might not fit in one write with the outcome and its record. */
const maxWaitingBytes = 64 * 1024;

export class Outbox {
  readonly #instances: Instances;
  readonly #stream: string;
  readonly #run: string;
  /** Once this aborts, the task is no longer wanted, or will run again. Its events are then dropped, with a report. */
  readonly #signal: Signal;
  readonly #warn: LeaseControl['warn'];
  readonly #waiting: Message[] = [];
  #waitingBytes = 0;
  #isClosed = false;
  /** Resolves when all that has been flushed is written. */
  #written: Promise<void> = Promise.resolve();
  /** Why some of that could not be written. */
  #loss: { readonly error: unknown } | undefined;

  constructor(instances: Instances, stream: string, run: string, signal: Signal, warn: LeaseControl['warn']) {
    this.#instances = instances;
    this.#stream = stream;
    this.#run = run;
    this.#signal = signal;
    this.#warn = warn;
    onAbort(signal, () => this.flush());
  }

  add(to: string, event: AnyEventObject, scope: ValueScope): void {
    const message = { ...messageOf(event, scope), ...(to !== rootId && { $to: to }) };
    const bytes = byteLength(JSON.stringify(message));
    if (bytes > maxMessageBytes)
      throw new RangeError(`the event ${event.type} has ${bytes} bytes as JSON, but the limit is ${maxMessageBytes}`);
    this.#waiting.push(message);
    this.#waitingBytes += bytes;
    if (this.#isClosed || this.#signal.aborted || this.#waitingBytes > maxWaitingBytes) this.flush();
  }

  /** Appends the waiting events with a step of their own. */
  flush(): void {
    const messages = this.#waiting.splice(0);
    this.#waitingBytes = 0;
    const [first] = messages;
    if (!first) return;
    if (this.#signal.aborted)
      return this.#warn(
        `has sent the event ${first.type}, which is dropped, because the task was stopped before that was stored`,
      );
    this.#written = this.#written
      .then(() => this.#append(messages))
      .catch((error) => {
        this.#loss ??= { error };
        this.#warn(`has sent the event ${first.type}, which could not be stored`, error);
      });
  }

  /**
   * Resolves with the events that go with the outcome. Any later one is appended at once. It rejects if an earlier one is lost, so that
   * the task runs again instead of ending without it.
   */
  async close(): Promise<Message[]> {
    await this.#written;
    this.#isClosed = true;
    if (this.#loss) throw this.#loss.error;
    return this.#waiting.splice(0);
  }

  async #append(messages: readonly Message[]): Promise<void> {
    const instances = this.#instances;
    const stream = this.#stream;
    const bounds = instances.boundsOf({ timeoutMs: Infinity });
    for (;;) {
      const history = await instances.readRecent(stream, bounds);
      if ((history.recorded ?? history.start)?.run !== this.#run) throw notStarted(stream);
      try {
        await instances.update(
          stream,
          history,
          bounds,
          (now) => (now.latest?.run === this.#run ? instances.decide(now, messages) : undefined),
          { pushIn: (decision) => instances.pushIn(stream, bounds, decision) },
        );
        return;
      } catch (error) {
        if (!isMismatch(error)) throw error;
      }
      // The instance waits for other code, and the events wait with it.
      if (await instances.appendUnrecorded(stream, history, messages, bounds())) return;
    }
  }
}
