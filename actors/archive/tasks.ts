/** Runs the archive's tasks (protocol/task.ts), which fail with an `ArchiveError`. */
import { type Task, wait } from '../../protocol/task.ts';

export { type Task, wait };

/** Something is wrong with the object store, or with what it holds. Any other exception in a task is a bug. */
export class ArchiveError extends Error {
  override readonly name = 'ArchiveError';
  /** `unavailable`: the store failed or refused a call. `conflict`: it holds something that is not this cluster's log. */
  readonly kind: 'unavailable' | 'missing' | 'corrupt' | 'conflict';

  constructor(kind: ArchiveError['kind'], message: string) {
    super(message);
    this.kind = kind;
  }
}

/** Returns a task's `ArchiveError` instead of throwing it. */
export function* attempt<T>(task: Task<T>): Task<T | ArchiveError> {
  try {
    return yield* task;
  } catch (error) {
    if (error instanceof ArchiveError) return error;
    throw error;
  }
}

export class Tasks {
  readonly #schedule: (step: () => void) => void;
  #isStopped = false;

  /** `schedule` must run each step after the current one has returned. */
  constructor(schedule: (step: () => void) => void) {
    this.#schedule = schedule;
  }

  run<T>(task: Task<T>, done?: (outcome: T | ArchiveError) => void): void {
    const attempted = attempt(task);
    const resume = (value: unknown): void =>
      this.#schedule(() => {
        if (this.#isStopped) return;
        const step = attempted.next(value);
        if (step.done) done?.(step.value);
        else step.value(resume);
      });
    resume(undefined);
  }

  /** Runs a task beside the current one. Returns a function that waits for its result, any number of times. */
  fork<T>(task: Task<T>): () => Task<T> {
    let settled: { readonly outcome: T | ArchiveError } | undefined;
    const waiting: (() => void)[] = [];
    this.run(task, (outcome) => {
      settled = { outcome };
      for (const resume of waiting.splice(0)) resume();
    });
    return function* () {
      while (!settled) yield* wait((resume) => waiting.push(resume));
      if (settled.outcome instanceof ArchiveError) throw settled.outcome;
      return settled.outcome;
    };
  }

  /** Abandons all tasks wherever they are waiting. */
  stop(): void {
    this.#isStopped = true;
  }
}
