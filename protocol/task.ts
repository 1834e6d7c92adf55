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

/** Runs a task to its end. Its first step runs at once. */
export function run<T>(task: Task<T>, done?: (result: T) => void): void {
  const resume = (value: unknown): void => {
    const step = task.next(value);
    if (step.done) done?.(step.value);
    else step.value(resume);
  };
  resume(undefined);
}

/** Runs tasks side by side, like `Promise.all`. `spawn` starts one. */
export function* all<T>(tasks: readonly Task<T>[], spawn: (task: Task) => void): Task<T[]> {
  if (tasks.length < 2) return tasks[0] ? [yield* tasks[0]] : [];
  const results: T[] = [];
  let left = tasks.length;
  return yield* wait<T[]>((done) => {
    function* collect(task: Task<T>, i: number): Task {
      results[i] = yield* task;
      if (--left === 0) done(results);
    }
    for (const [i, task] of tasks.entries()) spawn(collect(task, i));
  });
}
