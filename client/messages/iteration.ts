/** How a reader's loop ends: after its last message, by the caller's signal, or because the client is closed. */

import { Attempts } from '../connection/attempts.ts';
import { LogError } from '../errors.ts';
import { whenAborted } from '../runtime/waiting.ts';
import { FlattenedIterator } from './flattenedIterator.ts';

interface Reading<Piece, Item> {
  /** Resolves with the next messages, or with undefined at the end. */
  next(): Promise<readonly Piece[] | undefined>;
  /** Turns a message into what the loop receives. */
  made(piece: Piece): Item;
  /** Whether the last message has been received. */
  isComplete(): boolean;
  /** Aborts when the loop ends, for whatever reason. Then `next` must stop waiting. */
  readonly ended: AbortController;
  readonly follows: boolean;
  readonly signal: AbortSignal | undefined;
  readonly closing: AbortSignal;
}

export function iterate<Piece, Item>(reading: Reading<Piece, Item>): AsyncIterable<Item> {
  const { next, made, isComplete, ended, follows, signal, closing } = reading;
  /** How many messages have been received but not yet handed to the loop. */
  let buffered = 0;
  async function* pieces(): AsyncGenerator<readonly Piece[]> {
    const end = (): void => ended.abort(null); // Without a reason, this would make a costly DOMException.
    const subscriptions = [whenAborted(signal, end), whenAborted(closing, end)];
    try {
      for (let some = await next(); some !== undefined; some = await next()) {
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
  const deliver = (piece: Piece): Item => {
    buffered--;
    return made(piece);
  };
  return new FlattenedIterator(pieces(), deliver, ended);
}
