/**
 * Follows a job's stream of steps, and derives the steps with the same fold as the nodes. Unlike `GET …/steps`, this reads each message
 * only once, and tells how each child has ended.
 */
import { readPages, sourceOf } from '../../../client/raw.ts';
import { type FailingStep, type Step, StepFold } from '../../../database/schema/stepEntries.ts';
import { log } from '../../log.ts';
import { meansMissing } from '../reads.ts';
import { timeoutMs } from '../streams.ts';

/** A function that has no outcome yet counts as `failed`, and has its `tries`. `until` is the time of the next one. */
export type ShownStep = Step & { readonly tries?: number };

export interface JobSteps {
  readonly steps: readonly ShownStep[];
  /** The names of the events that no wait has taken, oldest first. */
  readonly keptEvents: readonly string[];
}

const showFailing = ({ failedAt, retryAt, ...step }: FailingStep): ShownStep => ({
  ...step,
  kind: 'step',
  state: 'failed',
  endedAt: failedAt,
  until: retryAt,
});

/** The fold changes its steps in place, so only a copy is drawn again. It also has a `callAll` as failed that has resolved with `settled`. */
function showStep({ call, ...step }: Step): ShownStep {
  if (!call) return step;
  const hasResolved = call.isSettled && call.missing === 0;
  return { ...step, call: { ...call }, ...(hasResolved && { state: 'done', error: undefined }) };
}

export class StepReader {
  readonly #stream: string;
  #fold = new StepFold();
  #after = 'first';

  constructor(stream: string) {
    this.#stream = stream;
  }

  /** Abort a call before you make the next one. */
  async read(signal: AbortSignal): Promise<JobSteps> {
    try {
      const options = { after: this.#after, signal, timeoutMs };
      for await (const { messages } of readPages(sourceOf(log), this.#stream, options, false)) {
        signal.throwIfAborted();
        for (const { value, time } of messages) this.#fold.apply(value, time?.getTime());
        this.#after = messages.at(-1)?.offset ?? this.#after;
      }
    } catch (error) {
      if (signal.aborted || !meansMissing(error)) throw error;
      this.#fold = new StepFold();
      this.#after = 'first';
    }
    return {
      steps: [
        ...Array.from(this.#fold.steps.values(), showStep),
        ...Array.from(this.#fold.failing.values(), showFailing),
      ],
      keptEvents: this.#fold.keptEventNames,
    };
  }
}
