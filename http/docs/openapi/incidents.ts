/** The operation that reports the incident history. */
import { spanAccepted } from '../../incidents/span.ts';
import { schema } from './schemas.ts';
import { json, type Operation, type Parameter } from './vocabulary.ts';

const moment = (name: string, description: string): Parameter => ({
  name,
  in: 'query',
  schema: { type: 'string' },
  description: `${description} Use a time such as \`2026-03-01T15:00:00Z\`, or milliseconds since 1970.`,
});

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
    {
      name: 'since',
      in: 'query',
      schema: { type: 'string', default: '1h' },
      description: `How far back to look: ${spanAccepted}.`,
    },
    moment('from', 'The start of the range, instead of `since`.'),
    moment('to', 'The end of the range. The default is now.'),
  ],
  answers: [
    {
      status: 200,
      description: "The leaders, the incidents with their causes, and each node's history.",
      headers: ['Log-Id'],
      content: { [json]: { schema: schema('Incidents') } },
    },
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
    { path: '/incidents?since=soon', status: 400, code: 'PARAMETER_INVALID', detail: `since is ${spanAccepted}` },
  ],
};

export const incidentOperations: readonly Operation[] = [incidents];
