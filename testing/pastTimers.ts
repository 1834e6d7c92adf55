/** Detects an `at` that is in the test's future but in the node's past, because `advance()` has moved only the node's clock. */

import type { Part, StreamsFacade } from '../actors/facade.ts';
import type { TimerRequest } from '../database/schema/timers.ts';
import { asRecord } from '../protocol/unknown.ts';

/** `at: new Date()` asks for a run at once, and we know the test's date only roughly. */
const marginMs = 100;

/** A workflow computes the times of its delays from the node's clock, and names each timer after its cause. */
const isOfWorkflow = ({ name, value }: TimerRequest): boolean => asRecord(JSON.parse(`${value}`)).cause === name;
const textOf = (time: number): string => new Date(time).toISOString();

export class PastTimers {
  readonly #outcome = Promise.withResolvers<string | undefined>();
  /** Resolves with a warning about the first such timer, or with undefined if the node stops without one. */
  readonly warning: Promise<string | undefined> = this.#outcome.promise;
  readonly #streams: StreamsFacade;
  readonly #testNow: () => number;

  /** It wraps the node's writes in place, so it sees the timers and jobs of every client. */
  constructor(streams: StreamsFacade, testNow: () => number) {
    this.#streams = streams;
    this.#testNow = testNow;
    const { write, writeJointly } = streams;
    streams.write = (steps, options) => {
      this.#check(steps);
      return write(steps, options);
    };
    streams.writeJointly = (parts, options) => {
      for (const { steps } of parts) this.#check(steps);
      return writeJointly(parts, options);
    };
  }

  close(): void {
    this.#outcome.resolve(undefined);
  }

  #check(steps: Part['steps']): void {
    for (const { head } of steps)
      if (head.kind === 'append') for (const timer of head.timers ?? []) this.#checkTimer(head.name, timer);
  }

  #checkTimer(stream: string, timer: TimerRequest): void {
    const view = this.#streams.view();
    if (timer.isDelay || view.kind !== 'view') return;
    const testNow = this.#testNow();
    const nodeNow = view.wallClock.now();
    if (timer.ms <= testNow + marginMs || timer.ms >= nodeNow || isOfWorkflow(timer)) return;
    // A schedule that exists already ignores its `at`.
    if (timer.schedule && view.table.timers.get(view.table.named(stream)?.id ?? 0, timer.name)) return;
    this.#outcome.resolve(
      `a timer or job on the stream "${stream}" is due at once, because its \`at\` of ${textOf(timer.ms)} is in the node's past. ` +
        `advance() has moved the node's clock to ${textOf(nodeNow)}, but Date.now() is still ${textOf(testNow)}. ` +
        'Use afterMs, or add the time that you have advanced.',
    );
  }
}
