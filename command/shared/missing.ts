/**
 * Ids that have no message. Either the messages were trimmed, which only happens at the start of the log, or the ids are a gap
 * that a rescue or a restore skipped (R42).
 */

import { LogError, type Message, type ReadOptions, type Session } from '../../client/node.ts';
import { minIdGap } from '../../protocol/membership/configuration.ts';

type Reader = Pick<Session<string>, 'read'>;

/** Returns the id at which the log continues if the error is MESSAGE_GONE, and rethrows any other error. */
function idAfterGone(error: unknown): number {
  if (error instanceof LogError && error.code === 'MESSAGE_GONE' && error.firstId !== undefined) return error.firstId;
  throw error;
}

/** Reads a range across missing ids. `missed` is called with the first missing id and the id at which the log continues. */
export async function* readAcrossGaps(
  read: Reader['read'],
  options: ReadOptions,
  missed: (from: number, to: number) => void | Promise<void> = () => {},
): AsyncGenerator<Message<string>, undefined> {
  let { after, limit = Number.POSITIVE_INFINITY, ...others } = options;
  for (;;) {
    try {
      const place = { ...(after !== undefined && { after }), ...(limit < Number.POSITIVE_INFINITY && { limit }) };
      for await (const message of read({ ...others, ...place })) {
        yield message;
        after = message.id;
        limit--;
      }
      return;
    } catch (error) {
      const nextId = idAfterGone(error);
      await missed((after ?? 0) + 1, nextId);
      after = nextId - 1;
      const { last: _, ...rest } = others;
      others = rest;
    }
  }
}

/** Returns the first message of a range, or undefined if the range is empty. */
export async function firstIn(log: Reader, options: ReadOptions): Promise<Message<string> | undefined> {
  for await (const message of readAcrossGaps(log.read.bind(log), { ...options, limit: 1 })) return message;
  return undefined;
}

/** Returns the id of the newest message, or 0 if there is none. */
export async function lastIdIn(log: Reader, options: ReadOptions): Promise<number> {
  return (await firstIn(log, { ...options, last: 1 }))?.id ?? 0;
}

/** Returns the id that follows `id` in the log, whether or not a message has it yet. */
export async function idAfter(log: Reader, id: number, options: ReadOptions): Promise<number> {
  try {
    for await (const message of log.read({ ...options, after: id, limit: 1 })) return message.id;
    // Only a reader inside the gap of a restore is told of it.
    for await (const _ of log.read({ ...options, after: id + 1, limit: 1 }));
    return id + 1;
  } catch (error) {
    return idAfterGone(error);
  }
}

/** Tells a trim from a gap: a gap is wide, and the log still has messages before it. `to` is exclusive. */
export async function wereTrimmed(log: Reader, from: number, to: number, options: ReadOptions): Promise<boolean> {
  if (to - from < minIdGap) return true;
  const oldest = await firstIn(log, options);
  return oldest === undefined || oldest.id >= from;
}

export const wordsOfMissing = (from: number, to: number): string =>
  from === to - 1 ? `message ${from} is missing\n` : `messages ${from} to ${to - 1} are missing\n`;
