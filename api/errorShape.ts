/** The body of every error response. Its codes and their texts are in api/errors.ts. Pure. */

import { shownOffset } from './envelopes.ts';
import { type ErrorCode, errors } from './errors.ts';
import * as shape from './schema/shapes.ts';

const optionalInteger = (description: string) => shape.optional(shape.integer(description));
const optionalText = (description: string) => shape.optional(shape.text(description));

export const errorMembers = {
  error: shape.text('A short, human-readable title.'),
  code: shape.oneOf('A stable, machine-readable code.', Object.keys(errors) as ErrorCode[]),
  outcome: shape.oneOf(
    '`not_done`: this request wrote nothing, so a retry is safe. `unknown`: the write may be in the log, or may still be ' +
      'committed. That stays so even if a retry is `not_done`, so keep its `Idempotency-Key`.',
    ['not_done', 'unknown'],
  ),
  hint: shape.text('What to do about it.'),
  detail: optionalText('Details of this particular error.'),
  retry_after_ms: optionalInteger('How many milliseconds to wait before retrying. Only present when a retry is safe.'),
  line: optionalInteger('The line of the body that has the error, counted from 1.'),
  element: optionalInteger(
    'The element of the JSON array that has the error, counted from 0, if the parser reports it.',
  ),
  position: optionalInteger('The position of the error in the JSON text, counted from 0.'),
  first_id: optionalInteger('For missing messages, the first id after the gap. That message may not exist yet.'),
  last_id: optionalInteger('The last id before the gap, or 0 if there is none.'),
  log_id: optionalText("The id of this node's log, if the request was meant for another one."),
  stream: optionalText('The named stream that the error is about.'),
  tail: shape.optional(shownOffset('The offset at which that stream ends.')),
  group: optionalText('The consumer group that the error is about.'),
};

export const errorShape = shape.named('Error', shape.object('Why a request failed.', errorMembers));
