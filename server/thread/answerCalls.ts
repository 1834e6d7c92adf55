/** The inside of a worker thread that thread.ts has started. */
import { type MessagePort, parentPort } from 'node:worker_threads';
import type { Calls, FromThread, ToThread } from './messages.ts';

const port = parentPort as MessagePort;
const post = (message: FromThread): void => port.postMessage(message);

export function answerCalls(calls: Calls): void {
  port.on('message', ({ id, name, args }: ToThread) => {
    const result = Reflect.apply(calls[name] as Calls[string], undefined, args);
    if (id === undefined) return;
    result.then(
      (value: unknown) => post({ kind: 'done', id, value }),
      (error: unknown) => post({ kind: 'failed', id, error }),
    );
  });
}

export const notify = (notice: unknown): void => post({ kind: 'notice', notice });
