/** How a reader's loop ends: after its last message, by the caller's signal, or because the client is closed. */

import { LogError } from '../common/errors.ts';
import { Attempts } from '../connection/attempts.ts';
import { whenAborted } from '../runtime/waiting.ts';

interface Reading<Piece, Item> {
  /** Resolves with the next messages, or with undefined at the end. */
  next(): Promise<readonly Piece[] | undefined>;
  /** Turns a message into what the loop receives. If it throws, the loop ends with that error. */
  made(piece: Piece): Item;
  /** Whether the last message has been received. */
  isComplete(): boolean;
  /** Aborts when the loop ends, for whatever reason. Then `next` must stop waiting. */
  readonly ended: AbortController;
  readonly follows: boolean;
  readonly signal: AbortSignal | undefined;
  readonly closing: AbortSignal;
}

export function iterate<Piece, Item>(reading: Reading<Piece, Item>): AsyncIterableIterator<Item> {
  const { next, made, isComplete, ended, follows, signal, closing } = reading;
  /** How many messages have been received but not yet handed to the loop. */
  let buffered = 0;
  async function* receive(): AsyncGenerator<readonly Piece[]> {
    const end = (): void => ended.abort(null); // Without a reason, this would make a costly DOMException.
    const subscriptions = [whenAborted(signal, end), whenAborted(closing, end)];
    try {
      for (let some = await next(); some; some = await next()) {
        buffered += some.length;
        yield some;
      }
    } catch (error) {
      if (!ended.signal.aborted) throw error;
    } finally {
      for (const unsubscribe of subscriptions) unsubscribe();
      end();
    }
    if (signal?.aborted) throw new Attempts('read').aborted(signal.reason);
    if (closing.aborted && !follows && !(isComplete() && buffered === 0))
      throw new LogError('CLOSED', 'the client was closed before the last message');
  }

  // The generator yields whole batches, so a buffered message costs only the await of `for await` itself.
  const batches = receive();
  let batch: readonly Piece[] = [];
  let at = 0;
  let isDone = false;
  let refilling: Promise<void> | undefined;
  async function refill(): Promise<void> {
    try {
      const { value = [], done } = await batches.next();
      batch = value;
      at = 0;
      if (done) isDone = true;
    } finally {
      refilling = undefined;
    }
  }
  const iterator: AsyncIterableIterator<Item> = {
    [Symbol.asyncIterator]: () => iterator,
    next() {
      if (isDone) return Promise.resolve({ done: true, value: undefined });
      if (at < batch.length && !ended.signal.aborted) {
        buffered--;
        try {
          return Promise.resolve({ done: false, value: made(batch[at++] as Piece) });
        } catch (error) {
          void iterator.return?.();
          return Promise.reject(error);
        }
      }
      refilling ??= refill();
      return refilling.then(() => iterator.next());
    },
    async return() {
      isDone = true;
      ended.abort(null); // A generator would take the return only after a pending next().
      return batches.return(undefined) as Promise<IteratorReturnResult<undefined>>;
    },
  };
  return iterator;
}
