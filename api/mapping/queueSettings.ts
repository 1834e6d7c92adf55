/** Shows the settings of a queue. Pure. */

import type { GroupRow } from '../../database/schema/groupRows.ts';
import { defaultKeep, isBeingDeleted, type JobLimits, type QueueSettings } from '../../database/schema/jobMetadata.ts';
import type { queue } from '../queues.ts';
import type { TypeOf } from '../schema/shapes.ts';

export type QueueFields = Pick<TypeOf<typeof queue>, 'ready' | 'keep_finished' | 'count_is_set' | 'keep_at_least'>;

/** The limits as a client would send them, so without a count if that is the default. */
function sentLimitsOf({ keep, hasSetCount }: JobLimits): QueueFields['keep_finished'] {
  const isDefault = keep.keepStreams === defaultKeep.keepStreams && !hasSetCount;
  return { seconds: keep.keepSeconds ?? undefined, count: isDefault ? undefined : (keep.keepStreams ?? undefined) };
}

export const queueFieldsOf = ({ phase, keep, hasSetCount, minimum }: QueueSettings): QueueFields => ({
  ready: phase === 'active',
  keep_finished: { seconds: keep.keepSeconds ?? undefined, count: keep.keepStreams ?? undefined },
  ...(hasSetCount && { count_is_set: true }),
  ...(minimum && { keep_at_least: sentLimitsOf(minimum) }),
});

export const deletionFieldOf = (settings: QueueSettings | undefined): { readonly deleting?: true } =>
  isBeingDeleted(settings) ? { deleting: true } : {};

/** The row must be that of a queue's group. */
export const queueSettingsOf = (row: GroupRow): TypeOf<typeof queue> => ({
  queue: row.name,
  paused: row.isPaused,
  ...queueFieldsOf(row.queue as QueueSettings),
  ...deletionFieldOf(row.queue),
});
