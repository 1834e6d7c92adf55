/** Turns the client's loops and failures into values that a test can compare. */
import { inspect } from 'node:util';
import type { LogError, Message } from '../../client/node.ts';

export async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

export const idsOf = async (messages: AsyncIterable<Message<unknown>>): Promise<number[]> =>
  (await all(messages)).map(({ id }) => id);

export const failureOf = (call: Promise<unknown>): Promise<LogError> =>
  call.then(
    (result) => Promise.reject(new Error(`the call resolved with ${inspect(result)}`)),
    (error) => error,
  );
