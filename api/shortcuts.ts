/** The members of an append that save its writer a claim (R98, R99), and the leases in the response. Pure. */
import { membersOf } from '../protocol/formats/json.ts';
import { leaseMembers } from './claims.ts';
import { streamName } from './common.ts';
import { cutText, groupName } from './groupSettings.ts';
import { Fault } from './schema/faults.ts';
import * as field from './schema/fields.ts';
import * as shape from './schema/shapes.ts';

export const maxReportBytes = 64 * 1024;

const onlyAWish =
  'The write goes ahead without it if the group is missing, paused or limited, or if the caller lacks the rights to claim from it.';

export const takenBy = field.object(
  `Asks for a supervised lease on this stream, if the append creates it with one message, and no other stream is ahead of it. ${onlyAWish}`,
  {
    group: groupName,
    worker: field.optional(cutText('A name for the worker, as in a claim.')),
    out_of_turn: field.optional(
      field.flag(
        'Overtakes the streams that are ready. Use it only for a short while in a row. It has no effect on a job.',
      ),
      false,
    ),
  },
);

const anyReport = field.json('A JSON object, to which the leader adds the `offset` of the last message.', {
  maxBytes: maxReportBytes,
});
const reportValue = field.converted(
  {
    ...anyReport,
    schema: { ...anyReport.schema, type: 'object', not: { required: ['offset'], properties: { offset: {} } } },
  },
  (json) => {
    if (membersOf(json)?.has('offset') !== false) throw new Fault('must be an object without "offset"');
    return json;
  },
);

export const handledBy = field.object(
  `Moves a group past these messages, if it has handled all earlier ones of the stream. Otherwise its workers get them as usual. The group must not be a queue. ${onlyAWish}`,
  {
    group: groupName,
    report: field.optional(
      field.object(
        'Is appended if, and only if, the group passes the messages. The caller needs the right to write it.',
        {
          stream: streamName('The name of a JSON stream, which is kept.'),
          value: reportValue,
        },
      ),
    ),
  },
);

export const takenLeases = shape.list(
  'If any append has `take`, the leases that were granted. A repeat gets those that still hold.',
  shape.object('', leaseMembers),
);
