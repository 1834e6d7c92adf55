/**
 * How an *adopted* instance differs from the others. That is one which 0.9.0 has started, and so has begun without records. Pure.
 *
 * - Its machine has always got its values as JSON, and may rely on that.
 * - Its effects may have been started without a record, and the group `NAME` knows how far that has come. So only that group starts them,
 *   one event after another (adoptedEffects.ts).
 * - It gets its first record with its next event. If it has ended before that, it never gets one.
 */
import { type Instance, runMark } from '../instance.ts';
import { isEvent, type Message } from '../messages.ts';

export const isAdopted = ({ run }: Pick<Instance, 'run'>): boolean => !run.endsWith(runMark);

/** The `deferredAfter` of the record that follows these messages. It covers only the last one, because the group gets each of the others. */
export const deferredAfterIn = (messages: readonly Message[], { count }: Instance): number | undefined =>
  isEvent(messages.at(-1) ?? {}) ? count - 1 : undefined;

/** 0.9.0 counted the retries of a task in the task's own message. */
export const retriesBeforeAdoption = (taskMessage: unknown): number =>
  (taskMessage as { readonly retries?: number } | null)?.retries ?? 0;
