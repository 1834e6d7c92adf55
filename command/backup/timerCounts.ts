/**
 * Tells how many of a stream's timers a restore has set.
 *
 * They are set in the order of the file, so the stream's pending timers and its extra messages together give that number. A schedule
 * stays pending when it fires, so its messages, which have `due`, are left out of the count.
 */
import type { ListedStream } from '../../client/node.ts';
import type { RawMessage, SavedTimer } from '../shared/streamCalls.ts';

/** How many of a stream's timers are pending or have fired, if `count` of its messages are from the backup or from schedules. */
export const timersSetIn = ({ messages, timers = 0 }: ListedStream, count: number): number =>
  timers + Math.max(messages - count, 0);
/** Whether a schedule has appended this message, early enough for the row to count it. */
export const isRunIn = ({ tail }: ListedStream, { offset, due }: RawMessage): boolean =>
  due !== undefined && offset <= tail;
export const cronsIn = (timers: readonly SavedTimer[]): number =>
  timers.filter(({ cron }) => cron !== undefined).length;
/** A write of this many timers stays below the limit for its size. */
export const timersInWrite = 500;
