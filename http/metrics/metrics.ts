/** `GET /metrics`, as the JSON of the original plan or as text for Prometheus, and `POST /metrics/reset` for tests. */

import type { MetricsReading } from '../../actors/facade.ts';
import { type ClusterStatus, type NodeStatus, roles } from '../../actors/status.ts';
import type { AnswerOf } from '../../api/call.ts';
import * as chaosApi from '../../api/chaos.ts';
import { HttpError } from '../../api/errors.ts';
import * as api from '../../api/metrics.ts';
import { roundedLag } from '../../diagnosis/cluster/clusterView.ts';
import type { Validity } from '../../diagnosis/cluster/validity.ts';
import { send } from '../answer/answer.ts';
import { isLeader } from '../cluster/status.ts';
import type { Edge } from '../edge.ts';
import type { Exchange } from '../exchange.ts';
import { negotiate } from '../request/accept.ts';
import { answered, route } from '../routing/route.ts';
import { compactionFamilies } from './compactionMetrics.ts';
import { fitnessFamilies } from './fitnessMetrics.ts';
import { processFamilies } from './processMetrics.ts';
import { counter, exposition, type Family, gauge, histogram, type Sample } from './prometheus.ts';
import { queueFamilies } from './queueMetrics.ts';
import { streamFamilies } from './streamMetrics.ts';

type Needs = Pick<
  Edge,
  | 'node'
  | 'metrics'
  | 'callMemory'
  | 'answerRoom'
  | 'eventLoop'
  | 'liveCalls'
  | 'streams'
  | 'feed'
  | 'groupMonitor'
  | 'openConnections'
  | 'certificateValidity'
>;

const types = ['application/json', 'text/plain', 'application/openmetrics-text'] as const;

export const getMetrics = route(api.getMetrics, ({ edge, ctx }) => {
  const type = negotiate(ctx.headers.accept, types);
  if (type === undefined) throw new HttpError('NOT_ACCEPTABLE', types.join(', '));
  if (type === 'application/json') return planOf(edge.node.metrics());
  sendText(edge, ctx, type);
  return answered;
});

function sendText(edge: Needs, ctx: Exchange, type: (typeof types)[number]): void {
  const { node, eventLoop } = edge;
  const status = node.status();
  const reading = node.metrics();
  const families = [
    ...nodeFamilies(status),
    ...fitnessFamilies(status),
    ...voterFamilies(node.cluster(), status),
    ...archiveFamilies(node.cluster(), status),
    ...compactionFamilies(status),
    ...readingFamilies(reading),
    ...streamFamilies(node.streams, edge.groupMonitor, reading),
    ...queueFamilies(node.streams),
    gauge(
      'erasure_age_seconds',
      "How long ago the oldest data that may still be in this node's log was deleted; 0 if there is none.",
      status.erasureAgeSeconds ?? 0,
    ),
    ...edgeFamilies(edge),
    ...certificateFamilies(edge.certificateValidity()),
    ...processFamilies(status.nodeId, eventLoop),
  ];
  const openMetrics = type === 'application/openmetrics-text';
  const version = openMetrics ? '1.0.0' : '0.0.4';
  send(ctx, 200, `${type}; version=${version}; charset=utf-8`, exposition(families, openMetrics));
}

const planOf = (reading: MetricsReading): AnswerOf<typeof api.getMetrics> => ({
  uptime_seconds: reading.uptimeSeconds,
  messages_sent: reading.messagesSent,
  messages_received: reading.messagesReceived,
  causality_violations: reading.causalityViolations,
  leader_elections: reading.leaderElections,
  avg_latency_ms: reading.averageLatencyMs,
  p95_latency_ms: reading.p95LatencyMs,
  throughput_msg_per_sec: reading.messagesPerSecond,
  stream_messages_sent: reading.streamMessages.sent,
  stream_messages_received: reading.streamMessages.received,
  stream_throughput_msg_per_sec: reading.streamMessages.perSecond,
  latency_measurements: reading.latencyMeasurements,
});

/** Learners do not count towards a majority. Until the cluster has formed, every node in PEERS counts as a voter. */
function voterFamilies({ nodes, firstId, rescue }: ClusterStatus, { nodeId, voters, peers }: NodeStatus): Family[] {
  const voting = nodes.filter(({ role }) => role === 'votes' || role === 'joins');
  const up = voting.filter(({ isUp }) => isUp);
  const others = up.some(({ id }) => id === nodeId) ? up.length - 1 : 0;
  const isKnown = voting.length > 0;
  return [
    gauge(
      'rescued',
      '1 if the log was rescued without a majority and may have lost acknowledged messages.',
      rescue !== null,
    ),
    gauge('first_message_id', 'Id of the oldest message on disk, or of the next one if there is none.', firstId),
    gauge('voters', 'Number of voters.', isKnown ? voting.length : voters.length),
    gauge(
      'peers_up',
      'Other voters that responded recently; 0 on a node that does not vote.',
      isKnown ? others : peers.filter((peer) => peer.up).length,
    ),
  ];
}

const archiveFamilies = ({ archive }: ClusterStatus, { archive: progress }: NodeStatus): Family[] => [
  gauge('archive_lag_seconds', 'How far the archive is behind the log; reported by the leader.', roundedLag(progress)),
  gauge(
    'archive_url_missing',
    '1 if the log is archived, but this node has no ARCHIVE_URL.',
    archive !== null && !progress,
  ),
];

function nodeFamilies(status: NodeStatus): Family[] {
  const { peers } = status;
  const labelled = (of: (peer: (typeof peers)[number]) => number | null): Sample[] =>
    peers.flatMap((peer) => {
      const value = of(peer);
      return value === null ? [] : [{ labels: { peer: peer.id }, value }];
    });
  return [
    gauge('node_id', 'Id of this node.', status.nodeId),
    gauge(
      'priority',
      'NODE_PRIORITY. The fit node with the highest priority leads; the highest id breaks ties.',
      status.priority,
    ),
    gauge('is_leader', '1 if this node is the leader.', isLeader(status)),
    gauge('leader_id', 'Id of the leader as far as this node knows; 0 if there is none.', status.leaderId ?? 0),
    gauge(
      'role',
      '1 for the current role of this node, 0 for the other roles.',
      roles.map((role) => ({ labels: { role }, value: Number(role === status.role) })),
    ),
    gauge('serving', '1 if this node can serve committed messages.', status.serving),
    gauge('epoch', 'Current leader epoch (term) as far as this node knows.', status.epoch),
    gauge('lamport_time', 'Lamport clock of this node.', status.lamportTime),
    gauge('last_index', 'Index of the last log entry.', status.lastIndex),
    gauge('commit_index', 'Index of the last committed entry.', status.commitIndex),
    gauge('last_message_id', 'Id of the newest committed message.', status.lastId),
    gauge(
      'peer_up',
      '1 if the peer responded recently.',
      labelled(({ up }) => Number(up)),
    ),
    gauge(
      'peer_encrypted',
      '1 if the connection to the peer is encrypted, 0 if it is not.',
      labelled(({ encrypted }) => (encrypted === null ? null : Number(encrypted))),
    ),
    gauge(
      'peer_rtt_seconds',
      'Smoothed round-trip time to the peer.',
      labelled(({ rttMs }) => rttMs && rttMs / 1000),
    ),
    gauge(
      'peer_last_rtt_seconds',
      'Round-trip time of the latest ping to the peer, without smoothing.',
      labelled(({ lastRttMs }) => lastRttMs && lastRttMs / 1000),
    ),
    counter(
      'peer_pings_answered',
      'Pings that the peer answered. Use it to sample each round-trip time only once.',
      labelled(({ pingsAnswered }) => pingsAnswered),
    ),
    gauge(
      'peer_lag_entries',
      'Number of entries that the peer is behind, even while it is down; reported by the leader.',
      labelled((peer) => peer.lagEntries),
    ),
    gauge(
      'peer_lag_seconds',
      'How long the peer has been behind; reported by the leader.',
      labelled(({ lagMs }) => lagMs && lagMs / 1000),
    ),
    gauge('log_bytes', 'Size of the log on disk.', status.logBytes),
    gauge('disk_used_ratio', 'Fraction of the disk that is in use, from 0 to 1.', status.diskUsed),
    gauge('disk_full', '1 if writes are refused because the disk is full.', status.diskFull),
    gauge(
      'identity_trouble',
      '1 if this node cannot vote; see /health for the reason.',
      status.identityTrouble !== null,
    ),
    gauge('uptime_seconds', 'Time since the process started.', status.uptimeSeconds),
  ];
}

const histogramHelps: Readonly<Record<keyof MetricsReading['histograms'], string>> = {
  commit_latency: 'Time from appending a batch to committing it, per message; measured by the leader.',
  fsync: 'Time to write to the log and fdatasync it.',
  election: 'Time from when this node lost its leader until it had one again.',
};

/** A node's counters. All are exported from 0, because rate() misses the first event of a counter that first appears at 1. */
export const counterHelps: Readonly<Record<string, string>> = {
  elections_started: 'Elections in which this node was a candidate.',
  batches_stored: 'Batches written to the log.',
  copied_bytes: 'Bytes of kept streams that were copied to the end of the log, to outlive retention.',
  timers_fired: 'Timers that have fired. Every node counts all of them.',
  fsyncs: 'Log writes that were synced to disk.',
  peer_frames_sent: 'Frames sent to peers.',
  peer_frames_received: 'Frames received from peers.',
  peer_frames_dropped: 'Peer frames dropped because they arrived before the handshake or on an abandoned connection.',
  peer_sent_bytes: 'Bytes of frames sent to peers.',
  peer_received_bytes: 'Bytes of frames received from peers.',
};
const noEvents = Object.fromEntries(Object.keys(counterHelps).map((name) => [name, 0]));

const readingFamilies = (reading: MetricsReading): Family[] => [
  counter('messages_sent', 'Committed plain messages that this node accepted from clients.', reading.messagesSent),
  counter('messages_received', 'Committed plain messages that other nodes accepted.', reading.messagesReceived),
  counter(
    'causality_violations',
    'Batches stored out of causal order; should always be 0.',
    reading.causalityViolations,
  ),
  counter('leader_elections', 'Leader elections that this node observed.', reading.leaderElections),
  ...Object.entries({ ...noEvents, ...reading.counters }).map(([name, value]) =>
    counter(name, counterHelps[name] ?? `Counted by the node: ${name.replaceAll('_', ' ')}.`, value),
  ),
  ...(['commit_latency', 'fsync', 'election'] as const).map((name): Family => {
    const histograms = [{ histogram: reading.histograms[name] }];
    const unit = name === 'election' ? 'duration_seconds' : 'seconds';
    return histogram(`${name}_${unit}`, histogramHelps[name], histograms);
  }),
];

const edgeFamilies = ({
  metrics,
  callMemory,
  answerRoom,
  liveCalls,
  streams,
  feed,
  openConnections,
}: Needs): Family[] => [
  gauge(
    'http_held_bytes',
    'The estimated memory of the calls that are waiting or running, and of their large answers.',
    callMemory.heldBytes + answerRoom.heldBytes,
  ),
  gauge('http_open_connections', 'Open client connections.', openConnections()),
  gauge('http_open_tails', 'Open live tails (server-sent events).', liveCalls.size),
  gauge('http_open_streams', 'Open append streams (WebSockets).', streams.size),
  gauge('http_open_viewers', 'Open dashboards (WebSockets).', feed.size),
  counter('http_ticks_skipped', 'Ticks that dashboards missed because they read too slowly.', feed.skipped),
  counter('http_stream_frames_received', 'Frames received on append streams.', metrics.framesReceived),
  counter('http_stream_frames_sent', 'Response frames sent on append streams.', metrics.framesSent),
  counter(
    'http_requests',
    'Requests by method, route and status class.',
    [...metrics.requests()].map(({ count, ...labels }) => ({ labels, value: count })),
  ),
  histogram(
    'http_request_duration_seconds',
    'Time until the response was sent, by method and route; excludes live tails.',
    [...metrics.durations()].map(({ histogram, ...labels }) => ({ labels, histogram })),
  ),
];

const certificateFamilies = (validity: Validity | null): Family[] => [
  gauge(
    'certificate_remaining_seconds',
    'Time until the HTTPS certificate expires; negative once it has.',
    validity && Math.floor((validity.until - Date.now()) / 1000),
  ),
  gauge(
    'certificate_lifetime_seconds',
    'Total validity period of the HTTPS certificate; absent without HTTPS.',
    validity && (validity.until - validity.from) / 1000,
  ),
];

export const resetMetrics = route(chaosApi.resetMetrics, ({ edge }) => {
  edge.node.resetMetrics();
  edge.metrics.reset();
  return { reset: true } as const;
});
