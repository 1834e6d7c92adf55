/**
 * Follows a job's stream of steps, and derives the steps with the same fold as the nodes. Unlike `GET …/steps`, this reads each message
 * only once, and tells how each child has ended.
 */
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
      for await (const message of log.stream<unknown>(this.#stream).read({ after: this.#after, signal, timeoutMs })) {
        signal.throwIfAborted();
        this.#fold.apply(message.value, message.time?.getTime());
        this.#after = message.offset;
      }
    } catch (error) {
      if (signal.aborted || !meansMissing(error)) throw error;
      this.#fold = new StepFold();
      this.#after = 'first';
    }
    return { steps: [...this.#fold.steps.values()], keptEvents: this.#fold.keptEventNames };
  }
}
