/**
 * Follows a job's stream of steps, and derives the steps with the same fold as the nodes. Unlike `GET …/steps`, this reads each message
 * only once, and tells how each child has ended.
 */
import { readPages, sourceOf } from '../../../client/raw.ts';
import { type Step, StepFold } from '../../../database/schema/stepEntries.ts';
import { log } from '../../log.ts';
import { meansMissing } from '../reads.ts';
import { timeoutMs } from '../streams.ts';

export interface JobSteps {
  readonly steps: readonly Step[];
  /** The names of the events that no wait has taken, oldest first. */
  readonly keptEvents: readonly string[];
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
    return { steps: [...this.#fold.steps.values()], keptEvents: this.#fold.keptEventNames };
  }
}
