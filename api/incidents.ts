/** The call that reports the incident history. */

import { call } from './call.ts';
import { showsNodes } from './cluster.ts';
import { jsonAnswer } from './content.ts';
import { refused } from './examples.ts';
import { incidents } from './incidentShapes.ts';
import { lengthIn, momentAccepted, momentIn, spanAccepted } from './parsing/span.ts';
import { restoreZonePlus } from './parsing/times.ts';
import * as field from './schema/fields.ts';

/** No valid time or duration is this long. */
const maxBytes = 64;

const length = field.parsedText(
  `How far back to look: ${spanAccepted}. The default is \`1h\`.`,
  { maxBytes, accepted: spanAccepted },
  (text) => lengthIn(text) ?? undefined,
);

const moment = (description: string): field.Field<number, string> =>
  field.parsedText(
    `${description} Use a time such as \`2026-03-01T15:00:00Z\`, or milliseconds since 1970.`,
    { maxBytes, accepted: momentAccepted },
    (text) => momentIn(restoreZonePlus(text) ?? text) ?? undefined,
  );

export const getIncidents = call({
  ...showsNodes,
  id: 'getIncidents',
  path: '/incidents',
  summary: { en: 'Explain slowdowns and leader outages', es: 'Explicar la lentitud y los periodos sin líder' },
  description:
    'Each node keeps a 7-day history of its events and client latencies. The node that receives the request collects the ' +
    'histories of all reachable nodes, waiting at most two seconds, and derives the incidents. The default range is the last hour.',
  query: {
    from: field.optional(moment('The start of the range, instead of `since`.')),
    to: field.optional(moment('The end of the range. The default is now.')),
    since: field.optional(length),
  },
  answers: [
    jsonAnswer(200, "The leaders, the incidents with their causes, and each node's history.", incidents, 'Log-Id'),
  ],
  examples: [
    {
      path: '/incidents?from=2026-03-01T15:00:00Z&to=2026-03-01T15:05:00Z',
      status: 200,
      answer: {
        node: 8001,
        from: 1_772_377_200_000,
        to: 1_772_377_500_000,
        known_until: 1_772_377_500_000,
        leaders: [],
        incidents: [],
        outages: [],
        nodes: [
          {
            id: 8001,
            heard: 'itself',
            clock: { ahead_ms: 0, within_ms: 0 },
            since: 1_772_391_600_000,
            events: [],
            slices: [],
            absences: [],
            delays: [],
            until: 1_772_377_580_000,
          },
        ],
      },
    },
    refused('/incidents?since=soon', 'PARAMETER_INVALID', `since must be ${spanAccepted}, not "soon"`),
  ],
});
