/**
 * Keeps the responses to one worker in the order of their grants (R83). A worker can have several claims at once, and a later one may
 * read its messages faster. Its jobs would then start before more urgent ones.
 */
import type { Clock } from '../../actors/ports.ts';
import { type Task, wait } from '../../protocol/task.ts';

/** A read from the archive can take seconds, and must not hold up the worker's other work for that long. */
const maxWaitMs = 250;

interface Place {
  isOver: boolean;
  wakeNext?: () => void;
}

export class AnswerOrder {
  readonly #newest = new Map<string, Place>();

  /** Runs `prepare` at once, but returns only after the earlier calls for this worker have. */
  *keep<T>(worker: string, clock: Clock, prepare: Task<T>): Task<T> {
    const earlier = this.#newest.get(worker);
    const own: Place = { isOver: false };
    this.#newest.set(worker, own);
    try {
      const result = yield* prepare;
      if (earlier && !earlier.isOver) yield* endOf(earlier, clock);
      return result;
    } finally {
      own.isOver = true;
      if (this.#newest.get(worker) === own) this.#newest.delete(worker);
      own.wakeNext?.();
    }
  }
}

function* endOf(earlier: Place, clock: Clock): Task {
  yield* wait((done) => {
    const timer = clock.setTimeout(done, maxWaitMs);
    earlier.wakeNext = () => {
      clock.clearTimeout(timer);
      done();
    };
  });
  delete earlier.wakeNext;
}
