/** What the group `NAME` needs to start and cancel the effects of an adopted instance (adopted.ts). */

import { asRecord } from '../../../protocol/unknown.ts';
import type { StreamSource } from '../../streams/calls.ts';
import type { Delivery } from '../../types.ts';
import type { Bounds } from '../calls.ts';
import type { History } from '../history.ts';
import { causeOf, type Instance, inProgress } from '../instance.ts';
import { isEvent, type StepRecord, startType } from '../messages.ts';
import { messagesOf } from '../reading.ts';

/** The number of an event without a record follows from the events between it and the last record. */
export async function rangeWithoutRecord(
  source: StreamSource,
  { stream, offset, value }: Delivery<unknown>,
  { recordedAt, recorded }: History,
  bounds: Bounds,
): Promise<Pick<StepRecord, 'deferredAfter' | 'count'>> {
  const later = await messagesOf(source, stream, { ...bounds(), after: offset });
  const events = later.filter((each) => each.offset <= recordedAt && isEvent(asRecord(each.value)));
  const isReplaced = events.some((each) => each.value.type === startType);
  const count = (recorded as Instance).count - events.length;
  return { deferredAfter: isReplaced || !isEvent(asRecord(value)) ? count : count - 1, count };
}

/** The timers that are set for effects which the record has seen end. */
export function endedTimers(instance: Instance, set: ReadonlySet<string>): string[] {
  const pending = new Set(inProgress(instance).map((effect) => causeOf(instance, effect)));
  const prefix = `${instance.run}.`;
  return [...set].filter(
    (name) =>
      name.startsWith(prefix) && !pending.has(name) && Number.parseInt(name.slice(prefix.length), 10) <= instance.count,
  );
}
