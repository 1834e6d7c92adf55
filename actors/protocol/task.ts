/**
 * A task is an async function that the simulator can run. A long sequence of calls would be hard to read as callbacks, but promises
 * would settle outside the simulator's clock. So a task is a generator, and `yield*` takes the place of `await`.
 */

type Start = (resume: (value: unknown) => void) => void;
export type Task<T = void> = Generator<Start, T, unknown>;

/** Waits for a callback. */
export function* wait<T = void>(start: (done: (value: T) => void) => void): Task<T> {
  return (yield start as Start) as T;
}
