/** Shows the settings of a queue. Pure. */

import type { GroupRow } from '../../database/schema/groupRows.ts';
import { isBeingDeleted, type QueueSettings } from '../../database/schema/jobMetadata.ts';
import type { queue } from '../queues.ts';
import type { TypeOf } from '../schema/shapes.ts';

export type QueueFields = Pick<TypeOf<typeof queue>, 'ready' | 'keep_finished'>;

export const queueFieldsOf = ({ phase, keep }: QueueSettings): QueueFields => ({
  ready: phase === 'active',
  keep_finished: { seconds: keep.keepSeconds ?? undefined, count: keep.keepStreams ?? undefined },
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
