/** Parses the settings of a queue, and shows them in the same form. Pure. */
import type { GroupRow } from '../../actors/protocol/groups/rows.ts';
import { defaultKeep, type QueueSettings } from '../../actors/protocol/jobs/marks.ts';
import type { FinishLimits } from '../../actors/protocol/streams/finish.ts';
import type { queue } from '../api/queues.ts';
import type { TypeOf } from '../api/shapes.ts';
import { Fields } from '../request/fields.ts';
import { maxKeepSeconds, maxKeepStreams } from '../request/finish.ts';

export const queueNameRule =
  "a queue's name must have 1 to 59 of the characters A-Za-z0-9._@-, and start with a letter or a digit";

export type QueueFields = Pick<TypeOf<typeof queue>, 'ready' | 'keep_finished'>;

export const queueFieldsOf = ({ phase, keep }: QueueSettings): QueueFields => ({
  ready: phase === 'active',
  keep_finished: { seconds: keep.keepSeconds ?? undefined, count: keep.keepStreams ?? undefined },
});

/** The row must be that of a queue's group. */
export const queueSettingsOf = (row: GroupRow): TypeOf<typeof queue> => ({
  queue: row.name,
  paused: row.isPaused,
  ...queueFieldsOf(row.queue as QueueSettings),
});

/** Reads the field `keep_finished`. A limit that it leaves out gets its default. */
export function keepFinishedIn(fields: Fields): FinishLimits | null {
  const json = fields.raw('keep_finished');
  if (json === undefined) return null;
  const keep = new Fields(Buffer.from(json), ['seconds', 'count'], 'keep_finished');
  const keepSeconds = keep.integer('seconds', 0, maxKeepSeconds) ?? defaultKeep.keepSeconds;
  const keepStreams = keep.integer('count', 0, maxKeepStreams) ?? defaultKeep.keepStreams;
  // Infinity arrives as null, and must not turn into the default.
  for (const name of ['seconds', 'count'])
    if (keep.has(name) && keep.raw(name) === undefined) keep.fail(`"${name}" cannot be null`);
  fields.error ??= keep.error;
  return { keepSeconds, keepStreams };
}
