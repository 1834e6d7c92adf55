/** The events that one run of a task sends to its instance. They go with the task's outcome, or else one write after another. */
import type { AnyEventObject } from 'xstate';
import { maxMessageBytes } from '../limits.ts';
import { byteLength } from '../messages/write.ts';
import { rootId } from './instance.ts';
import type { Instances } from './instances.ts';
import { type Message, messageOf } from './messages.ts';
import type { ActorRefs } from './values.ts';

/** With more than this, the events might not fit in one write with the outcome and its record. */
const maxWaitingBytes = 64 * 1024;

export class Outbox {
  readonly #instances: Instances;
  readonly #stream: string;
  readonly #run: string;
  /** Once this aborts, the task is no longer wanted, and its events are dropped. */
  readonly #signal: AbortSignal;
  readonly #waiting: Message[] = [];
  #waitingBytes = 0;
  #isClosed = false;
  /** Resolves when all that has been flushed is written. */
  #written: Promise<void> = Promise.resolve();

  constructor(instances: Instances, stream: string, run: string, signal: AbortSignal) {
    this.#instances = instances;
    this.#stream = stream;
    this.#run = run;
    this.#signal = signal;
  }

  add(to: string, event: AnyEventObject, refs: ActorRefs): void {
    const message = { ...messageOf(event, refs), ...(to !== rootId && { $to: to }) };
    const bytes = byteLength(JSON.stringify(message));
    if (bytes > maxMessageBytes)
      throw new RangeError(`the event ${event.type} has ${bytes} bytes as JSON, but the limit is ${maxMessageBytes}`);
    this.#waiting.push(message);
    this.#waitingBytes += bytes;
    if (this.#isClosed || this.#waitingBytes > maxWaitingBytes) this.flush();
  }

  /** Appends the waiting events with a step of their own. */
  flush(): void {
    const messages = this.#waiting.splice(0);
    this.#waitingBytes = 0;
    if (messages.length === 0 || this.#signal.aborted) return;
    this.#written = this.#written
      .then(() => this.#append(messages))
      .catch((error) =>
        this.#instances.source.nodes.notice(
          `an event that a task sent to ${this.#stream} is lost: ${error.message}`,
          error,
        ),
      );
  }

  /** Resolves with the events that go with the outcome. Any later one is appended at once. */
  async close(): Promise<Message[]> {
    await this.#written;
    this.#isClosed = true;
    return this.#waiting.splice(0);
  }

  async #append(messages: readonly Message[]): Promise<void> {
    const instances = this.#instances;
    const bounds = instances.boundsOf({ timeoutMs: Infinity });
    await instances.update(this.#stream, await instances.readRecent(this.#stream, bounds), bounds, (history) =>
      history.latest?.run === this.#run ? instances.decide(history, messages) : undefined,
    );
  }
}
