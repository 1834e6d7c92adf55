/** Reads what the workers of 0.9.0 have left of an instance that has no record yet. */

import { asRecord } from '../../../protocol/unknown.ts';
import { isMissing, lacksRight, type StreamSource } from '../../streams/calls.ts';
import { listings } from '../../streams/listings.ts';
import { readAll } from '../../streams/reader.ts';
import type { Envelope } from '../../types.ts';
import type { Bounds } from '../calls.ts';
import type { History } from '../history.ts';
import { isEvent, type Message } from '../messages.ts';
import { reportsOf } from '../reports.ts';
import type { StateRecord } from '../types.ts';
import { adopting } from './adoption.ts';

/** The last state that a worker has reported for the instance, if we may read it. Without a record or the machine, nothing else says it. */
export async function reportedStateOf(
  source: StreamSource,
  stream: string,
  bounds: Bounds,
): Promise<StateRecord | undefined> {
  const [last] = await readAll<StateRecord>(source, reportsOf(stream), { ...bounds(), last: 1 }).catch((error) =>
    isMissing(error) || lacksRight(error) ? [] : Promise.reject(error),
  );
  return Array.isArray(last?.value?.tasks) ? last.value : undefined;
}

/** Gives the history a fold that agrees with what has really run (adoption.ts). `messages` are those that it has so far. */
export async function adopt(
  source: StreamSource,
  stream: string,
  bounds: Bounds,
  history: History,
  messages: readonly Envelope<Message>[],
): Promise<void> {
  const { signal, timeoutMs } = bounds();
  const [state, timers] = await Promise.all([
    reportedStateOf(source, stream, bounds),
    listings.listTimers<Message>(source, stream, { ...(signal && { signal }), ...(timeoutMs && { timeoutMs }) }),
  ]);
  const newer = await readAll<Message>(source, stream, { ...bounds(), after: history.offset });
  for (const message of newer) history.add(message);
  const events = [...messages, ...newer].filter(({ value }) => isEvent(asRecord(value)));
  const tail = events.at(-1)?.offset as string;
  // A restore from a backup changes the offsets. The state of an instance that had finished is still its last.
  const isRestored = state && !events.some(({ offset }) => offset === state.offset);
  const hasFinished = state?.status === 'done' && state.tasks.length === 0 && events.length > 1;
  const evidence = {
    tail,
    state: isRestored && hasFinished ? { ...state, offset: tail } : state,
    timers: timers.map(({ value }) => asRecord(value)),
  };
  history.fold = adopting(history.fold, evidence);
}
