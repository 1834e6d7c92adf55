/** The operation that reports the incident history. */
import { spanAccepted } from '../../incidents/span.ts';
import { query } from './parameters.ts';
import { schema } from './schemas.ts';
import { jsonAnswer, type Operation, type Parameter, refused } from './vocabulary.ts';

const moment = (name: string, description: string): Parameter =>
  query(
    name,
    { type: 'string' },
    `${description} Use a time such as \`2026-03-01T15:00:00Z\`, or milliseconds since 1970.`,
  );

const incidents: Operation = {
  id: 'getIncidents',
  method: 'GET',
  path: '/incidents',
  group: 'node',
  summary: { en: 'Explain slowdowns and leader outages', es: 'Explicar la lentitud y los periodos sin líder' },
  description:
    'Each node keeps a 7-day history of its events and client latencies. The node that receives the request collects the ' +
    'histories of all reachable nodes, waiting at most two seconds, and derives the incidents. The default range is the last hour.',
  parameters: [
    query('since', { type: 'string', default: '1h' }, `How far back to look: ${spanAccepted}.`),
    moment('from', 'The start of the range, instead of `since`.'),
    moment('to', 'The end of the range. The default is now.'),
  ],
  answers: [
    jsonAnswer(
      200,
      "The leaders, the incidents with their causes, and each node's history.",
      schema('Incidents'),
      'Log-Id',
    ),
  ],
  errors: ['PARAMETER_INVALID', 'UNKNOWN_PARAMETER'],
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
    refused('/incidents?since=soon', 'PARAMETER_INVALID', `since is ${spanAccepted}`),
  ],
};

export const incidentOperations: readonly Operation[] = [incidents];
