/** The call that reports a node's metrics. */

import { call } from './call.ts';
import { type Content, jsonAnswer, mediaTypes } from './content.ts';
import { refused } from './examples.ts';
import { amount, nodeId, uptime } from './nodeShapes.ts';
import { rights } from './rights.ts';
import * as shape from './schema/shapes.ts';

const metrics = shape.object('Metrics since the process started or since the last reset.', {
  uptime_seconds: uptime,
  messages_sent: shape.integer('Committed messages that this node accepted from clients.'),
  messages_received: shape.integer('Committed messages that other nodes accepted.'),
  causality_violations: shape.integer('Batches stored out of causal order. Should always be 0.'),
  leader_elections: shape.integer('Leader elections that this node observed.'),
  avg_latency_ms: amount(
    "The average time from sending a batch to a peer's acknowledgement, over the last minute. Measured by the leader.",
  ),
  p95_latency_ms: amount('The 95th percentile of the same latency.'),
  throughput_msg_per_sec: amount('Committed messages per second, over the last 10 seconds. Catch-up does not count.'),
  stream_messages_sent: shape.integer('Like `messages_sent`, which counts only plain messages, but for named streams.'),
  stream_messages_received: shape.integer('Like `messages_received`, for named streams.'),
  stream_throughput_msg_per_sec: amount('Like `throughput_msg_per_sec`, for named streams.'),
  latency_measurements: shape.list(
    '',
    shape.object('', { source: nodeId(), target: nodeId(), ms: amount('Milliseconds.') }),
  ),
});

const openMetrics = 'application/openmetrics-text';
const exposition = (description: string, pattern: string): Content => ({
  schema: { type: 'string', description, pattern },
});

const asJson = jsonAnswer(
  200,
  'JSON, Prometheus text 0.0.4 or OpenMetrics 1.0, depending on `Accept`.',
  shape.named('Metrics', metrics),
);
const asText = {
  [mediaTypes.text]: exposition('Prometheus text format, version 0.0.4.', '^# HELP dlog_'),
  [openMetrics]: exposition('OpenMetrics, version 1.0.0.', '^# HELP dlog_[\\s\\S]*# EOF\\n$'),
};

const lines = [
  '# HELP dlog_node_id Id of this node.',
  '# TYPE dlog_node_id gauge',
  'dlog_node_id 8001',
  '# HELP dlog_is_leader 1 if this node is the leader.',
  '# TYPE dlog_is_leader gauge',
  'dlog_is_leader 0',
];

export const getMetrics = call({
  id: 'getMetrics',
  method: 'GET',
  path: '/metrics',
  topic: 'metrics',
  summary: { en: 'Get the metrics', es: 'Obtener las métricas' },
  description:
    'The JSON format has the main metrics. The text formats for Prometheus have more, with the prefix `dlog_`.',
  effect: 'read',
  rights,
  answers: [{ ...asJson, contents: { ...asJson.contents, ...asText } }],
  errors: ['NOT_ACCEPTABLE'],
  examples: [
    {
      path: '/metrics',
      status: 200,
      answer: {
        uptime_seconds: 4.925,
        messages_sent: 3,
        messages_received: 10,
        causality_violations: 0,
        leader_elections: 1,
        avg_latency_ms: 0,
        p95_latency_ms: 0,
        throughput_msg_per_sec: 2.639,
        stream_messages_sent: 0,
        stream_messages_received: 0,
        stream_throughput_msg_per_sec: 0,
        latency_measurements: [],
      },
    },
    {
      path: '/metrics',
      headers: { Accept: mediaTypes.text },
      status: 200,
      type: mediaTypes.text,
      answer: `${lines.join('\n')}\n`,
    },
    {
      path: '/metrics',
      headers: { Accept: openMetrics },
      status: 200,
      type: openMetrics,
      answer: `${[...lines, '# EOF'].join('\n')}\n`,
    },
    refused('/metrics', 'NOT_ACCEPTABLE', 'application/json, text/plain, application/openmetrics-text', {
      headers: { Accept: 'image/png' },
    }),
  ],
});
