/** The limits that say when a finished stream is deleted (R86). Pure. */
import { finishGraceMs } from '../database/schema/finish.ts';
import { streamLimits, timerLimits } from '../database/schema/limits.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

export const maxKeepSeconds = timerLimits.delayMs / 1000;
export const maxKeepStreams = streamLimits.streams;

export const finishLimits = shape.named(
  'FinishLimits',
  field.object(
    `When a finished stream is deleted. Without a limit it stays. It always stays for ${finishGraceMs / 1000} seconds, and while it ` +
      'has a timer, a pause or a waiting replay. A later message ends the limits.',
    {
      keep_seconds: field.optional(field.integer('Deletes it this long after its last write.', 0, maxKeepSeconds)),
      keep_streams: field.optional(
        field.integer(
          'Deletes it once this many streams of its folder, with the same `keep_streams`, have finished after it.',
          0,
          maxKeepStreams,
        ),
      ),
    },
  ),
);
