/** Makes one consumer of several. */
import type { Consumer } from '../types.ts';

/** When one of them ends, the others are stopped. */
export function together(consumers: readonly Consumer[]): Consumer {
  const stop = (): Promise<void> => Promise.all(consumers.map((consumer) => consumer.stop())).then(() => {});
  const done = Promise.race(consumers.map((consumer) => consumer.done)).then(stop, (error) =>
    stop().finally(() => Promise.reject(error)),
  );
  done.catch(() => {}); // The error has gone to `notice`.
  return { done, stop };
}
