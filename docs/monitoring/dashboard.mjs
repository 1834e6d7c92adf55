/**
 * Generates the Grafana dashboard in this directory:
 *
 *   node docs/monitoring/dashboard.mjs > docs/monitoring/grafana.json && npm run format
 *
 * In expressions, `%` expands to the label matchers for the cluster and nodes selected at the top of the dashboard.
 */
const chosen = 'cluster=~"$cluster",instance=~"$instance"';
const whole = (expr) => expr.replaceAll('%', chosen);
const datasource = { type: 'prometheus', uid: '$datasource' };
const node = '{{instance}}';
const pair = '{{instance}} → {{peer}}';
/** Every node reports every consumer group. The median ignores the stale figure of a node that is cut off. */
const byGroup = (metric, legend = '') => [`quantile by (group) (0.5, ${metric}{%})`, `{{group}}${legend}`];

// --------------------------------------------------------------------------------------------------------- panels

/** Each of `queries` is [expression, legend]. */
const panel = (
  type,
  title,
  description,
  size,
  queries,
  { defaults = {}, options = {}, target = {}, ...more } = {},
) => ({
  type,
  title,
  description,
  size,
  datasource,
  targets: queries.map(([expr, legendFormat], i) => ({
    refId: String.fromCharCode(65 + i),
    expr: whole(expr),
    legendFormat,
    ...target,
  })),
  fieldConfig: { defaults, overrides: [] },
  options,
  ...more,
});

const row = (title) => ({ type: 'row', title, collapsed: false, size: [24, 1], panels: [] });

const stat = (title, description, expr, steps, mappings = []) =>
  panel('stat', title, description, [3, 4], [[expr, title]], {
    defaults: { unit: 'none', mappings, thresholds: { mode: 'absolute', steps } },
    options: {
      colorMode: 'value',
      graphMode: 'none',
      reduceOptions: { calcs: ['lastNotNull'], fields: '', values: false },
    },
    target: { instant: true, range: false },
  });

const lines = (title, description, unit, queries, { width = 8, stacked = false, max } = {}) =>
  panel('timeseries', title, description, [width, 8], queries, {
    defaults: {
      unit,
      min: 0,
      ...(max !== undefined && { max }),
      custom: {
        lineWidth: 1,
        fillOpacity: stacked ? 60 : 8,
        showPoints: 'never',
        stacking: { mode: stacked ? 'normal' : 'none' },
      },
    },
    options: {
      legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
      tooltip: { mode: 'multi', sort: 'desc' },
    },
    target: { range: true },
  });

/** A state timeline with one row per series. Each of `states` is [value, text, color]. */
const lanes = (title, description, height, query, states) =>
  panel('state-timeline', title, description, [12, height], [query], {
    defaults: {
      color: { mode: 'thresholds' },
      custom: { fillOpacity: 80, lineWidth: 0 },
      mappings: mapped(states),
    },
    options: {
      mergeValues: true,
      showValue: 'auto',
      rowHeight: 0.85,
      alignValue: 'center',
      legend: { displayMode: 'list', placement: 'bottom', showLegend: true },
      tooltip: { mode: 'single', sort: 'none' },
    },
    target: { range: true },
  });

const mapped = (states) => [
  {
    type: 'value',
    options: Object.fromEntries(states.map(([value, text, color], index) => [value, { text, color, index }])),
  },
];

const rate = (metric, by) => `sum by (${by}) (rate(${metric}[$__rate_interval]))`;
const quantiles = (histogram, ...ofAll) =>
  ofAll.map((q) => [`histogram_quantile(${q / 100}, sum by (le) (rate(${histogram}[$__rate_interval])))`, `p${q}`]);

const always = [{ color: 'text', value: null }];
const zeroIsGood = [
  { color: 'green', value: null },
  { color: 'red', value: 1 },
];
const oneIsGood = [
  { color: 'red', value: null },
  { color: 'green', value: 1 },
];

const panels = [
  row('Health'),
  stat('Nodes up', 'Nodes that Prometheus can scrape.', 'sum(up{%})', oneIsGood),
  stat('Leader', 'Id of the leader, as reported by the nodes.', 'max(dlog_leader_id{%})', oneIsGood, [
    ...mapped([['0', 'none', 'red']]),
  ]),
  stat(
    'Leaders',
    'Nodes that claim to be the leader. This can be 2 for one scrape during a leader change.',
    'sum(dlog_is_leader{%})',
    [...oneIsGood, { color: 'orange', value: 2 }],
  ),
  stat(
    'Failures tolerated',
    'How many more nodes can fail without stopping writes. Below 0, writes have stopped.',
    'max(dlog_peers_up{%}) - floor(max(dlog_voters{%}) / 2)',
    [
      { color: 'red', value: null },
      { color: 'orange', value: 0 },
      { color: 'green', value: 1 },
    ],
  ),
  stat('Nodes serving', 'Nodes that can serve committed messages.', 'sum(dlog_serving{%})', oneIsGood),
  stat('Newest message', 'Id of the newest committed message.', 'max(dlog_last_message_id{%})', always),
  stat(
    'Causality violations',
    'Batches stored out of causal order. Must be 0.',
    'sum(dlog_causality_violations_total{%})',
    zeroIsGood,
  ),
  stat(
    'Cannot vote',
    'Nodes that cannot vote. See their /health for the reason.',
    'sum(dlog_identity_trouble{%})',
    zeroIsGood,
  ),

  row('Leadership'),
  lanes(
    'Leader history',
    'One row per node. A gap means that Prometheus could not scrape the node.',
    7,
    ['dlog_is_leader{%} + (dlog_leader_id{%} > bool 0)', node],
    [
      ['0', 'no leader', 'red'],
      ['1', 'follower', 'blue'],
      ['2', 'leader', 'green'],
    ],
  ),
  lanes(
    'Links',
    'Whether each node is hearing from each peer, with one row per direction.',
    7,
    ['dlog_peer_up{%}', pair],
    [
      ['0', 'down', 'red'],
      ['1', 'up', 'green'],
    ],
  ),
  lines('Elections', 'New leaders that a node observed, and elections in which it was a candidate.', 'short', [
    ['increase(dlog_leader_elections_total{%}[$__rate_interval])', `new leader, ${node}`],
    ['increase(dlog_elections_started_total{%}[$__rate_interval])', `candidate, ${node}`],
  ]),
  lines('Time without a leader', 'Time from when a node lost its leader until it had one again.', 's', [
    ...quantiles('dlog_election_duration_seconds_bucket{%}', 50, 99),
  ]),
  lines('Roles', 'Number of nodes in each role.', 'short', [['sum by (role) (dlog_role{%})', '{{role}}']], {
    stacked: true,
  }),
  lines('Epoch', 'The leader epoch (term) on each node. It never decreases.', 'none', [['dlog_epoch{%}', node]]),
  lines('Sick nodes', 'This is 1 while a node is sick. It then leads only if no fitter node can.', 'short', [
    ['max by (node, cause) (dlog_node_sick{%})', '{{node}} {{cause}}'],
  ]),
  lines('Recovering nodes', 'The time until a node that was sick may lead again.', 's', [
    ['max by (node) (dlog_node_rest_seconds{%})', '{{node}}'],
  ]),
  lines(
    'Clock error',
    'How far each clock is from the agreed time, and how far they are apart if there is none.',
    's',
    [
      ['abs(dlog_clock_ahead_seconds{%})', node],
      ['max(dlog_clocks_apart_seconds{%})', 'apart'],
    ],
  ),

  row('Messages'),
  lines('Throughput', 'Committed messages that each node accepted from clients.', 'cps', [
    [rate('dlog_messages_sent_total{%}', 'instance'), node],
    ['sum(rate(dlog_messages_sent_total{%}[$__rate_interval]))', 'all plain'],
    ['sum(rate(dlog_stream_messages_sent_total{%}[$__rate_interval]))', 'named streams'],
  ]),
  lines('From other nodes', 'Committed messages that a node received from other nodes.', 'cps', [
    [rate('dlog_messages_received_total{%}', 'instance'), node],
    [rate('dlog_stream_messages_received_total{%}', 'instance'), `${node} named streams`],
  ]),
  lines('Messages per batch', 'How many messages the leader writes and replicates at once.', 'short', [
    [
      'sum(rate(dlog_messages_sent_total{%}[$__rate_interval])) / max(rate(dlog_batches_stored_total{%}[$__rate_interval]))',
      'messages',
    ],
  ]),
  lines('Append latency', 'How long clients wait for POST /.', 's', [
    ...quantiles('dlog_http_request_duration_seconds_bucket{%,method="POST",route="/"}', 50, 95, 99),
  ]),
  lines('Commit latency', 'Time from the append on the leader until a majority has it on disk.', 's', [
    ...quantiles('dlog_commit_latency_seconds_bucket{%}', 50, 95, 99),
  ]),
  lines('Replica lag', 'How many entries a node is behind the leader. A dead node falls behind too.', 'short', [
    ['dlog_peer_lag_entries{%}', pair],
  ]),
  lines('Replica lag in time', 'How long a node has been behind the leader.', 's', [
    ['dlog_peer_lag_seconds{%}', pair],
  ]),
  lines('Uncommitted entries', 'Log entries beyond the commit index of each node.', 'short', [
    ['dlog_last_index{%} - dlog_commit_index{%}', node],
  ]),
  lines('Lamport clocks', 'The clocks differ only by the traffic that is in flight.', 'none', [
    ['dlog_lamport_time{%}', node],
  ]),

  row('Peer network'),
  lines('Round trips', 'Smoothed round-trip time of heartbeats, with one line per direction.', 's', [
    ['dlog_peer_rtt_seconds{%}', pair],
  ]),
  lines(
    'Single round trips',
    'Round-trip time of the latest heartbeat. It shows the spikes that smoothing hides.',
    's',
    [['dlog_peer_last_rtt_seconds{%}', pair]],
  ),
  lines(
    'Heartbeats answered',
    'The rate of answered pings. It is lower for distant peers, and 0 for unreachable ones.',
    'cps',
    [['rate(dlog_peer_pings_answered_total{%}[$__rate_interval])', pair]],
  ),
  lines('Traffic', 'Bytes of frames to and from peers.', 'Bps', [
    [rate('dlog_peer_sent_bytes_total{%}', 'instance'), `sent, ${node}`],
    [rate('dlog_peer_received_bytes_total{%}', 'instance'), `received, ${node}`],
  ]),
  lines('Frames', 'Heartbeats and replication. Frames that arrive before the handshake are dropped.', 'cps', [
    [rate('dlog_peer_frames_sent_total{%}', 'instance'), `sent, ${node}`],
    [rate('dlog_peer_frames_received_total{%}', 'instance'), `received, ${node}`],
    [rate('dlog_peer_frames_dropped_total{%}', 'instance'), `dropped, ${node}`],
  ]),

  row('Disk'),
  lines('Fsync latency', 'Time to write to the log and fdatasync it.', 's', [
    ...quantiles('dlog_fsync_seconds_bucket{%}', 50, 95, 99),
  ]),
  lines('Write time by node', 'The median of recent writes, by which a slow disk is recognized.', 's', [
    ['dlog_disk_write_seconds{%}', node],
  ]),
  lines('Fsync rate', 'How often a node syncs its log.', 'cps', [[rate('dlog_fsyncs_total{%}', 'instance'), node]]),
  lines('Log on disk', 'Size of the log, and estimates of its live and its reclaimable part.', 'bytes', [
    ['dlog_log_bytes{%}', node],
    ['dlog_live_bytes{%}', `live, ${node}`],
    ['dlog_reclaimable_bytes{%}', `reclaimable, ${node}`],
  ]),
  lines('Compaction', 'How fast compaction frees space, and how much it writes for that.', 'Bps', [
    [rate('dlog_compaction_freed_bytes_total{%}', 'instance'), `freed, ${node}`],
    [rate('dlog_compaction_written_bytes_total{%}', 'instance'), `written, ${node}`],
  ]),
  lines('Compaction held back', 'The number of nodes at which each cause holds compaction back.', 'short', [
    ['sum by (cause) (dlog_compaction_held_back{%})', '{{cause}}'],
  ]),
  lines(
    'Disk used',
    'Usage of the file system that holds the log, and whether a node is refusing writes because it is full.',
    'percentunit',
    [
      ['dlog_disk_used_ratio{%}', node],
      ['dlog_disk_full{%}', `refuses writes, ${node}`],
    ],
    { max: 1 },
  ),
  lines('Archive lag', 'How far the archive is behind the log. It is empty without an archive.', 's', [
    ['dlog_archive_lag_seconds{%}', node],
  ]),

  row('Named streams'),
  lines('Streams', 'The number of named streams.', 'short', [['max(dlog_streams{%})', 'streams']], { width: 6 }),
  lines(
    'Stream writes',
    'By what the leader decided. A write is unchanged if there was nothing to do.',
    'cps',
    [[rate('dlog_stream_writes_total{%}', 'result'), '{{result}}']],
    { width: 6 },
  ),
  lines(
    'Kept streams',
    'The size of all streams that outlive retention.',
    'bytes',
    [['max(dlog_kept_bytes{%})', 'kept']],
    { width: 6 },
  ),
  lines(
    'Copies of kept streams',
    'Bytes that are copied to the end of the log before retention reaches them.',
    'Bps',
    [[rate('dlog_copied_bytes_total{%}', 'instance'), node]],
    { width: 6 },
  ),
  lines('Timers', 'Timers that are pending, how many of them are schedules, and how many fire each second.', 'short', [
    ['max(dlog_timers{%})', 'pending'],
    ['max(dlog_schedules{%})', 'schedules'],
    [`max(${rate('dlog_timers_fired_total{%}', 'instance')})`, 'fired'],
  ]),

  row('Consumer groups'),
  lines('Group lag', 'Messages that each group has not acknowledged.', 'short', [byGroup('dlog_group_lag')]),
  lines('Group rate', 'Messages that each group passes.', 'cps', [
    ['quantile by (group) (0.5, rate(dlog_group_handled_total{%}[$__rate_interval]))', '{{group}}'],
  ]),
  lines('Stalled groups', 'The age of the oldest waiting message, while a group makes no progress.', 's', [
    byGroup('dlog_group_stalled_age_seconds'),
  ]),
  lines(
    'Leases',
    'Streams that workers hold. If a group with lag has none and nothing waits, no worker runs.',
    'short',
    [byGroup('dlog_group_leases')],
  ),
  lines('Dead letters', 'Messages that failed too often, and notes of trimmed ones.', 'short', [
    byGroup('dlog_group_dead_letters'),
    byGroup('dlog_group_replaying', ' replaying'),
  ]),
  lines(
    'Waiting',
    'Streams that back off, keep failing or are paused, and groups that are paused as a whole.',
    'short',
    [
      byGroup('dlog_group_backoffs', ' backing off'),
      byGroup('dlog_group_stuck_streams', ' stuck'),
      byGroup('dlog_group_paused_streams', ' paused streams'),
      byGroup('dlog_group_paused', ' paused'),
    ],
  ),
  lines('Limited groups', 'This is 1 while all ready streams of a group wait for a limit or a hold.', 'short', [
    byGroup('dlog_group_limited'),
  ]),
  lines('Use of rate limits', "Messages that count against each group's rate limit.", 'short', [
    byGroup('dlog_group_rate_used'),
  ]),
  lines('Tenants', 'Tenants that have lag or leases in each group.', 'short', [byGroup('dlog_group_tenants')]),

  row('Job queues'),
  lines('Jobs', 'The jobs of each queue that are unfinished or dead.', 'short', [
    ['quantile by (queue, state) (0.5, dlog_queue_jobs{%,state!~"done|cancelled"})', '{{queue}} {{state}}'],
  ]),
  lines('Job outcomes', 'Jobs that finish, and tries that fail.', 'cps', [
    [rate('dlog_queue_outcomes_total{%}', 'queue, outcome'), '{{queue}} {{outcome}}'],
  ]),
  lines('Job times', 'The 95th percentile of the wait for a first try, and of the length of a try.', 's', [
    [`histogram_quantile(0.95, ${rate('dlog_queue_waiting_seconds_bucket{%}', 'queue, le')})`, '{{queue}} waiting'],
    [`histogram_quantile(0.95, ${rate('dlog_queue_running_seconds_bucket{%}', 'queue, le')})`, '{{queue}} running'],
  ]),

  row('HTTP'),
  lines('Requests', 'By method and route.', 'reqps', [
    [rate('dlog_http_requests_total{%}', 'method, route'), '{{method}} {{route}}'],
  ]),
  lines('Errors', 'Responses with status 4xx (client errors) and 5xx (server errors).', 'reqps', [
    [rate('dlog_http_requests_total{%,status=~"4xx|5xx"}', 'status, method, route'), '{{status}} {{method}} {{route}}'],
  ]),
  lines('Latency by route', '99th percentile. Live tails are not timed.', 's', [
    [
      'histogram_quantile(0.99, sum by (method, route, le) (rate(dlog_http_request_duration_seconds_bucket{%}[$__rate_interval])))',
      '{{method}} {{route}}',
    ],
  ]),
  lines('Connections', 'Client connections, and the live tails and append streams among them.', 'short', [
    ['sum(dlog_http_open_connections{%})', 'connections'],
    ['sum(dlog_http_open_tails{%})', 'live tails'],
    ['sum(dlog_http_open_streams{%})', 'append streams'],
    ['sum(dlog_http_open_viewers{%})', 'dashboards'],
  ]),
  lines('Append streams', 'Frames received from clients, and response frames sent to them.', 'cps', [
    ['sum(rate(dlog_http_stream_frames_received_total{%}[$__rate_interval]))', 'received'],
    ['sum(rate(dlog_http_stream_frames_sent_total{%}[$__rate_interval]))', 'answered'],
  ]),

  row('Processes'),
  lines('Memory', 'Resident memory of each process, and how much of it JavaScript objects and buffers use.', 'bytes', [
    ['process_resident_memory_bytes{%}', node],
    ['dlog_heap_used_bytes{%}', `objects, ${node}`],
    ['dlog_external_memory_bytes{%}', `buffers, ${node}`],
    ['dlog_http_held_bytes{%}', `waiting calls, ${node}`],
  ]),
  lines(
    'CPU',
    'CPU cores used, and event loop utilization. A node is saturated when its utilization reaches 1.',
    'none',
    [
      [rate('process_cpu_seconds_total{%}', 'instance'), `cores, ${node}`],
      [rate('dlog_event_loop_busy_seconds_total{%}', 'instance'), `event loop, ${node}`],
    ],
  ),
  lines('Event loop lag', 'How late timers fire, at the 99th percentile.', 's', [
    [
      'histogram_quantile(0.99, sum by (instance, le) (rate(dlog_event_loop_lag_seconds_bucket{%}[$__rate_interval])))',
      node,
    ],
  ]),
  panel(
    'table',
    'Nodes',
    'The versions and uptime of each process.',
    [24, 6],
    [
      [
        'dlog_uptime_seconds{%} * on (cluster, instance) group_left (node, version, node_version) dlog_build_info{%}',
        node,
      ],
    ],
    {
      defaults: { unit: 's' },
      target: { instant: true, range: false, format: 'table' },
      transformations: [
        {
          id: 'organize',
          options: {
            excludeByName: { Time: true, job: true, cluster: true },
            renameByName: { node: 'id', node_version: 'Node.js', Value: 'uptime' },
          },
        },
      ],
    },
  ),
];

// --------------------------------------------------------------------------------------------------------- layout

/** Lays the panels out from left to right, wrapping at the grid's width, and numbers them in order. */
function placed(list) {
  let [x, y, height] = [0, 0, 0];
  return list.map(({ size: [w, h], ...rest }, i) => {
    if (x + w > 24) [x, y, height] = [0, y + height, 0];
    const gridPos = { x, y, w, h };
    x += w;
    height = Math.max(height, h);
    return { id: i + 1, gridPos, ...rest };
  });
}

const choice = (name, label, query, more) => ({
  type: 'query',
  name,
  label,
  datasource,
  query: { query, refId: name },
  definition: query,
  refresh: 2,
  sort: 1,
  ...more,
});

const dashboard = {
  id: null,
  title: 'distributed-log',
  description: 'Health, leadership, latency and resources of a replicated log.',
  tags: ['distributed-log'],
  schemaVersion: 39,
  editable: true,
  graphTooltip: 1,
  refresh: '10s',
  time: { from: 'now-1h', to: 'now' },
  timezone: 'browser',
  templating: {
    list: [
      { type: 'datasource', name: 'datasource', label: 'Prometheus', query: 'prometheus', refresh: 1 },
      choice('cluster', 'Cluster', 'label_values(dlog_build_info, cluster)', { multi: false, includeAll: false }),
      choice('instance', 'Nodes', 'label_values(dlog_build_info{cluster=~"$cluster"}, instance)', {
        multi: true,
        includeAll: true,
        current: { selected: true, text: ['All'], value: ['$__all'] },
      }),
    ],
  },
  annotations: {
    list: [
      {
        name: 'Leader changes',
        datasource,
        enable: true,
        iconColor: 'purple',
        expr: whole('dlog_is_leader{%} == 1 unless dlog_is_leader{%} offset 30s == 1'),
        step: '30s',
        titleFormat: '{{instance}} leads',
      },
    ],
  },
  panels: placed(panels),
};

process.stdout.write(`${JSON.stringify(dashboard, null, 2)}\n`);
