/** The status routes of a node: health, leader, state, time and metrics. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { MetricsReading } from '../../../actors/facade.ts';
import type { ClusterNode, NodeStatus } from '../../../actors/status.ts';
import type { HealthProblem } from '../../../api/health.ts';
import { exposition } from '../../../http/metrics/prometheus.ts';
import { parseExposition } from '../../support/expositionParser.ts';
import { requestError } from '../../support/faultyFacade.ts';
import { type HttpWorld, httpSuite, inWorld, metricsAt } from '../../support/httpWorld.ts';

const Status = httpSuite('http status');

const disconnected = { link: 'down', up: false, rttMs: null, lastRttMs: null, pingsAnswered: 0 } as const;

async function killNode3({ cluster }: HttpWorld): Promise<void> {
  await cluster.node(3).kill();
  await cluster.settle();
}

Status('is healthy when the node serves and knows a leader', { nodes: 3 }, async ({ url, node }) => {
  node.fill(['a']);
  node.statusPatch = { lamportTime: 1, uptimeSeconds: 12.5 };
  const compaction = { live_bytes: node.status().logBytes, reclaimable_bytes: 0 };
  const answer = await fetch(`${url}/health`);
  assert.is(answer.status, 200);
  const expected = { node_id: 1, leader_id: 3, is_leader: false, lamport_time: 1, uptime: 12.5 };
  assert.equal(await answer.json(), { status: 'healthy', ...expected, compaction });
});
Status('is unhealthy without a leader, during startup, and when its identity is in doubt', async ({ url, node }) => {
  const health = async (): Promise<unknown[]> => {
    const answer = await fetch(`${url}/health`);
    const { status, reason, trouble, hint } = (await answer.json()) as Record<string, unknown>;
    return [answer.status, status, reason, trouble, typeof hint];
  };
  node.statusPatch = { leaderId: null };
  assert.equal(await health(), [503, 'unhealthy', 'no_leader', undefined, 'undefined']);
  node.statusPatch = { serving: false };
  assert.equal(await health(), [503, 'unhealthy', 'no_leader', undefined, 'undefined']);
  for (const identityTrouble of ['TWO_PROCESSES', 'IDENTITY_LOST', 'CONFIG_MISMATCH', 'DAMAGED'] as const) {
    node.statusPatch = { identityTrouble, doubles: [{ node: 1, first: 'here', second: 'there' }] };
    assert.equal(await health(), [503, 'unhealthy', 'no_id', identityTrouble, 'string']);
  }
});
Status('names the command that makes a learner a voter', { nodes: 3 }, async ({ url, node }) => {
  const hint = async (): Promise<string> =>
    String(((await (await fetch(`${url}/health`)).json()) as { hint: string }).hint);
  const { nodes } = node.cluster();
  const [one, two, three] = nodes.map((each) => ({ ...each, release: '0.3.0' }));
  assert.ok(one && two && three);
  const copying = { ...one, disk: 'new', role: 'copies' as const };
  const format = { agreed: 2, known: 2 };
  node.statusPatch = { identityTrouble: 'IDENTITY_LOST' };
  node.clusterPatch = { format, nodes: [{ ...one, isUp: false }, copying, two, three] };
  assert.match(await hint(), /gone for good: distributed-log voters 1,2,3 --new-disk 1\.$/);
  node.statusPatch = { identityTrouble: 'NOT_A_VOTER' };
  node.clusterPatch = { format, nodes: [two, three, { ...one, id: 4 }, copying] };
  assert.match(await hint(), 'To make it a voter: distributed-log voters LIST, where LIST is the full list of voters');
  node.statusPatch = { identityTrouble: 'NOT_A_VOTER', wasRemoved: true };
  assert.match(await hint(), /^An operator has removed this node .* Stop the node .* distributed-log voters LIST/);
});
Status('lists the nodes that it is waiting for before the cluster has formed', async ({ url, node }) => {
  node.statusPatch = { leaderId: null, clusterId: null, voters: [1, 2, 3] };
  const answer = await fetch(`${url}/health`);
  const { reason, hint } = (await answer.json()) as Record<string, unknown>;
  assert.equal([answer.status, reason], [503, 'no_leader']);
  assert.match(String(hint), 'The cluster forms once all of 1, 2, 3 are connected');
});
Status(
  'lists disconnected peers with a different secret, and gives a hint if it has no leader',
  { nodes: 3, wrongSecretWith: () => [2, 3] }, // Node 2 is connected.
  async (world) => {
    const { url, node } = world;
    await killNode3(world);
    const health = async (): Promise<unknown[]> => {
      const answer = await fetch(`${url}/health`);
      const { wrong_secret, hint } = (await answer.json()) as Record<string, unknown>;
      return [answer.status, wrong_secret, /CLUSTER_SECRET/.test(String(hint))];
    };
    assert.equal(await health(), [200, [3], false]);
    node.statusPatch = { leaderId: null };
    assert.equal(await health(), [503, [3], true]);
  },
);
Status(
  'lists its own problems and those of its peers, with hints, whether or not it is healthy',
  { nodes: 3 },
  async ({ url, node }) => {
    const health = async (): Promise<Record<string, unknown>> => (await fetch(`${url}/health`)).json() as never;
    assert.is((await health()).troubles, undefined);
    const peers = node.status().peers.map((peer) => ({ ...peer, diskFull: peer.id === 3 }));
    node.clusterPatch = { nodes: node.cluster().nodes.map((one) => ({ ...one, space: { log: 1e9, free: 0 } })) };
    for (const leaderId of [3, null]) {
      node.statusPatch = { leaderId, peers, diskFull: true, compaction: null };
      const { status, disk_full, troubles, hint } = await health();
      const [full, ...more] = troubles as readonly Record<string, unknown>[];
      assert.equal(
        [disk_full, full?.code, full?.nodes, more.map(({ code }) => code)],
        [true, 'DISK_FULL', [1, 3], ['DISK_TOO_SMALL']],
      );
      assert.match(
        String(full?.hint),
        'disk of nodes 1 and 3. To limit the log to 800 MB: distributed-log retention --gb 0.8.',
      );
      assert.equal([status, hint], leaderId ? ['healthy', undefined] : ['unhealthy', full?.hint]);
    }
    node.statusPatch = { diskUsed: 0.93 };
    const [early] = (await health()).troubles as readonly Record<string, unknown>[];
    assert.is(early?.code, 'DISK_NEARLY_FULL');
    assert.match(String(early?.hint), '93 % full');
    const nodes = node.cluster().nodes.map((one) => ({ ...one, space: { log: 1e9, free: 9e9 } }));
    node.clusterPatch = { nodes, keep: { bytes: 9.5e9, seconds: 0 } };
    node.statusPatch = {};
    const [small] = (await health()).troubles as readonly Record<string, unknown>[];
    assert.equal([small?.code, small?.nodes], ['DISK_TOO_SMALL', [1, 2, 3]]);
    assert.match(String(small?.hint), 'at most 8 GB, with no age limit: distributed-log retention --gb 8. Or move');
    node.clusterPatch = {};
    const doubles = [{ node: 2, first: 'here', second: 'there' }];
    node.statusPatch = { peers, identityTrouble: 'DAMAGED', doubles };
    const codes = ((await health()).troubles as readonly { readonly code: string }[]).map(({ code }) => code);
    assert.equal(codes, ['TWO_PROCESSES', 'DAMAGED', 'DISK_FULL']);
    node.statusPatch = {
      leaderId: null,
      peers: peers.filter(({ id }) => id === 3).map((one) => ({ ...one, ...disconnected, diskFull: false })),
    };
    assert.match(String((await health()).hint), 'No other node is connecting to this one');
  },
);
Status(
  'names a step that can work for each kind of damage, and both limits where it suggests keep',
  async ({ url, node }) => {
    const hintFor = async (patch: Partial<NodeStatus>): Promise<string> => {
      node.statusPatch = patch;
      const { troubles = [] } = (await (await fetch(`${url}/health`)).json()) as { troubles?: HealthProblem[] };
      return troubles.map(({ code, hint }) => `${code}: ${hint}`).join('\n');
    };
    assert.match(await hintFor({ damageFound: true }), /^DAMAGED: .*Restart this node/);
    assert.not.match(await hintFor({ identityTrouble: 'DAMAGED' }), 'rescue');
    assert.match(await hintFor({ identityTrouble: 'DAMAGED', leaderId: null }), /majority is damaged.*rescue FOLDER/);
    const refused = [{ id: 3, cause: 'rescuedThere' }] as const;
    assert.match(await hintFor({ identityTrouble: 'DAMAGED', leaderId: null, refused }), /^LEFT_BEHIND: .*$/);
    const nodes = node.cluster().nodes.map((one) => ({ ...one, space: { log: 10e9, free: 0 } }));
    node.clusterPatch = { nodes };
    assert.match(await hintFor({ diskFull: true }), /retention --gb 8\./);
    node.clusterPatch = { nodes, keep: { bytes: 0, seconds: 30 * 86_400 } };
    assert.match(await hintFor({ diskUsed: 0.95 }), /^DISK_NEARLY_FULL: .*retention --days 30 --gb 8\./);
  },
);
Status(
  'names a voter that is down, and suggests no rescue while voters only have another secret',
  { nodes: 3, wrongSecretWith: () => [3] },
  async (world) => {
    const { url, node } = world;
    await killNode3(world);
    node.statusPatch = { uptimeSeconds: 12.5 };
    const codesWithout = async (...down: readonly number[]): Promise<unknown> => {
      node.clusterPatch = { nodes: node.cluster().nodes.map((one) => ({ ...one, isUp: !down.includes(one.id) })) };
      const { troubles } = (await (await fetch(`${url}/health`)).json()) as { troubles: HealthProblem[] };
      return troubles.map(({ code, nodes }) => `${code} ${nodes}`);
    };
    assert.equal(await codesWithout(2), ['WRONG_SECRET 3', 'VOTER_DOWN 2']);
    node.statusPatch = { uptimeSeconds: 12.5, leaderId: null };
    assert.equal(await codesWithout(2, 3), ['WRONG_SECRET 3', 'VOTER_DOWN 2']);
  },
);
Status('is live while it can serve committed reads, with or without a leader', async ({ url, node }) => {
  node.statusPatch = { leaderId: null };
  assert.is((await fetch(`${url}/health/live`)).status, 200);
  node.statusPatch = { serving: false };
  assert.is((await fetch(`${url}/health/live`)).status, 503);
});
Status(
  'becomes ready once it has caught up and votes, and then stays ready without a leader',
  async ({ url, node }) => {
    const probe = async (): Promise<string> => {
      const answer = await fetch(`${url}/health/ready`);
      const { status, reason } = (await answer.json()) as { status: string; reason?: string };
      return `${answer.status} ${reason ?? status}`;
    };
    node.readError = requestError('LOG_NOT_CAUGHT_UP');
    assert.is(await probe(), '503 catching_up');
    assert.is(node.reads.at(-1)?.linearizable, true);
    node.statusPatch = { leaderId: null };
    assert.is(await probe(), '503 no_leader');
    node.statusPatch = { role: 'starting' };
    assert.is(await probe(), '503 starting');
    node.readError = undefined;
    for (const identityTrouble of ['IDENTITY_LOST', 'NOT_A_VOTER', 'DAMAGED', 'TWO_PROCESSES'] as const) {
      node.statusPatch = { identityTrouble };
      assert.is(await probe(), '503 no_vote');
    }
    node.statusPatch = {};
    const { nodes } = node.cluster();
    node.clusterPatch = { nodes: nodes.map((one) => ({ ...one, role: 'joins' })) };
    assert.is(await probe(), '503 no_vote');
    node.clusterPatch = { nodes };
    assert.is(await probe(), '200 ready');
    node.statusPatch = { leaderId: null };
    node.readError = requestError('NO_LEADER');
    assert.is(await probe(), '200 ready');
  },
);
Status('is unready from a cut until it has caught up, if the probe requires a leader', { nodes: 3 }, async (world) => {
  const { cluster } = world;
  const probe = async (id: number, query = '?leader=required'): Promise<string> => {
    const answer = await fetch(`${cluster.node(id).url}/health/ready${query}`);
    const { status, reason, code } = (await answer.json()) as Record<string, string>;
    return `${answer.status} ${code ?? reason ?? status}`;
  };
  assert.equal([await probe(2), await probe(3)], ['200 ready', '200 ready']);
  cluster.cut(3);
  await cluster.advance(5000);
  assert.equal([await probe(2), await probe(3), await probe(3, '')], ['200 ready', '503 no_leader', '200 ready']);
  cluster.heal();
  await cluster.settle();
  assert.is(await probe(3), '200 ready');
  assert.is(await probe(3, '?leader=yes'), '400 PARAMETER_INVALID');
});
Status('must catch up again after it has lost its leader, but not while it has one', async ({ url, node }) => {
  const probe = async (): Promise<number> => (await fetch(`${url}/health/ready?leader=required`)).status;
  assert.is(await probe(), 200);
  node.readError = requestError('LOG_NOT_CAUGHT_UP');
  assert.is(await probe(), 200, 'slow reads must not take a busy cluster out of its Service');
  node.statusPatch = { leaderId: 3, peers };
  assert.is(await probe(), 503, 'the leader does not answer');
  node.statusPatch = {};
  assert.is(await probe(), 503);
  node.readError = undefined;
  assert.is(await probe(), 200);
});
Status('returns the leader as a number or null, and the state as text', async ({ url, node, timeOf }) => {
  node.fill(['a', 'b']);
  assert.is(await (await fetch(`${url}/leader`)).json(), 1);
  assert.is(await (await fetch(`${url}/state`)).text(), '1 1\n');
  assert.equal(await (await fetch(`${url}/lamport_time`)).json(), { time: timeOf(2) });
  node.statusPatch = { leaderId: null };
  assert.is(await (await fetch(`${url}/leader`)).json(), null);
  const state = await fetch(`${url}/state`);
  assert.is(await state.text(), '1 none\n');
  assert.is(state.headers.get('content-type'), 'text/plain; charset=utf-8');
});
Status.run();

const Metrics = suite('http metrics');

/** Values that differ from each other, so that a test can tell where each one is shown. */
const readings: MetricsReading = {
  uptimeSeconds: 12.5,
  messagesSent: 3,
  messagesReceived: 4,
  causalityViolations: 0,
  leaderElections: 1,
  averageLatencyMs: 1.5,
  p95LatencyMs: 2.5,
  messagesPerSecond: 10,
  streamMessages: { sent: 7, received: 8, perSecond: 1.5 },
  latencyMeasurements: [{ source: 1, target: 2, ms: 1.25 }],
  histograms: {
    commit_latency: { boundsSeconds: [0.001, 0.01, Number.POSITIVE_INFINITY], counts: [1, 3, 4], sumSeconds: 0.5 },
    fsync: { boundsSeconds: [0.001, Number.POSITIVE_INFINITY], counts: [2, 2], sumSeconds: 0.0005 },
    election: { boundsSeconds: [0.1, Number.POSITIVE_INFINITY], counts: [1, 2], sumSeconds: 0.35 },
  },
  streamWrites: { written: 0, unchanged: 0, refused: 0 },
  counters: { frames_sent: 7, messages_sent: 3 },
};
const link = { encrypted: true, diskFull: false, fitness: { state: 'fit' } as const, lagEntries: 2, lagMs: 150 };
const peers: NodeStatus['peers'] = [
  { ...link, id: 2, link: 'up', up: true, rttMs: 0.5, lastRttMs: 0.75, pingsAnswered: 40 },
  { ...link, id: 3, ...disconnected },
];

Metrics(
  'count an OPTIONS request as a success',
  inWorld(async ({ url, lines }) => {
    const answer = await fetch(`${url}/messages`, { method: 'OPTIONS' });
    assert.equal([answer.status, answer.headers.get('allow'), await answer.text()], [200, 'POST, HEAD, GET', '']);
    const text = await metricsAt(url);
    assert.match(text, /http_requests_total\{method="OPTIONS",route="other",status="2xx"\} 1\n/);
    assert.equal(lines, []);
  }),
);
Metrics(
  'are JSON by default, with the field names of the specification',
  inWorld(async ({ url, node }) => {
    node.metricsPatch = readings;
    assert.equal(await (await fetch(`${url}/metrics`)).json(), {
      uptime_seconds: 12.5,
      messages_sent: 3,
      messages_received: 4,
      causality_violations: 0,
      leader_elections: 1,
      avg_latency_ms: 1.5,
      p95_latency_ms: 2.5,
      throughput_msg_per_sec: 10,
      stream_messages_sent: 7,
      stream_messages_received: 8,
      stream_throughput_msg_per_sec: 1.5,
      latency_measurements: [{ source: 1, target: 2, ms: 1.25 }],
    });
  }),
);
for (const openMetrics of [false, true]) {
  const accept = openMetrics
    ? 'application/openmetrics-text;version=1.0.0;q=0.5,text/plain;version=0.0.4;q=0.3,*/*;q=0.2'
    : 'text/plain;version=0.0.4';
  const type = openMetrics
    ? 'application/openmetrics-text; version=1.0.0; charset=utf-8'
    : 'text/plain; version=0.0.4; charset=utf-8';
  Metrics(
    `are valid ${openMetrics ? 'OpenMetrics' : 'Prometheus'} text when the client asks for it`,
    inWorld(async ({ url, node, timeOf }) => {
      node.fill(['a', 'b']);
      const own = node.cluster().nodes[0] as ClusterNode;
      const others = [{ id: 2 }, { id: 3, isUp: false }, { id: 4, role: 'copies' }] as const;
      node.clusterPatch = { nodes: [own, ...others.map((other) => ({ ...own, ...other }))] };
      node.statusPatch = { peers, diskUsed: 0.25, logBytes: 4096, uptimeSeconds: 12.5 };
      node.metricsPatch = readings;
      await fetch(url, { method: 'POST', body: 'c' });
      await fetch(`${url}/messages/${Math.random()}`);
      await fetch(`${url}/${Math.random()}`);
      const answer = await fetch(`${url}/metrics`, { headers: { accept } });
      assert.is(answer.headers.get('content-type'), type);
      const families = parseExposition(await answer.text(), openMetrics);
      const readingOf = (name: string, labels: object = {}): number | undefined => {
        const family = families.get(name) ?? families.get(name.replace(/_(total|bucket|sum|count)$/, ''));
        const same = (sample: { name: string; labels: object }): boolean =>
          sample.name === name && JSON.stringify(sample.labels) === JSON.stringify(labels);
        return family?.samples.find(same)?.value;
      };
      const expected: readonly (readonly [string, number, object?])[] = [
        ['dlog_is_leader', 1],
        ['dlog_role', 1, { role: 'leading' }],
        ['dlog_role', 0, { role: 'follower' }],
        ['dlog_epoch', 65_537],
        ['dlog_lamport_time', timeOf(3)],
        ['dlog_commit_index', node.status().commitIndex],
        ['dlog_last_message_id', 3],
        ['dlog_voters', 3],
        ['dlog_peers_up', 1],
        ['dlog_peer_rtt_seconds', 0.0005, { peer: '2' }],
        ['dlog_peer_last_rtt_seconds', 0.00075, { peer: '2' }],
        ['dlog_peer_pings_answered_total', 40, { peer: '2' }],
        ['dlog_peer_pings_answered_total', 0, { peer: '3' }],
        ['dlog_disk_used_ratio', 0.25],
        ['dlog_uptime_seconds', 12.5],
        ['dlog_messages_sent_total', 3],
        ['dlog_frames_sent_total', 7],
        ['dlog_causality_violations_total', 0],
        ['dlog_commit_latency_seconds_bucket', 3, { le: '0.01' }],
        ['dlog_commit_latency_seconds_count', 4],
        ['dlog_fsync_seconds_sum', 0.0005],
        ['dlog_http_requests_total', 1, { method: 'POST', route: '/', status: '2xx' }],
        ['dlog_http_requests_total', 1, { method: 'GET', route: '/messages/:id', status: '4xx' }],
        ['dlog_http_requests_total', 1, { method: 'GET', route: 'other', status: '4xx' }],
        ['dlog_http_request_duration_seconds_count', 1, { method: 'POST', route: '/' }],
        ['dlog_peer_lag_seconds', 0.15, { peer: '2' }],
        ['dlog_log_bytes', 4096],
        ['dlog_election_duration_seconds_sum', 0.35],
        ['dlog_election_duration_seconds_count', 2],
      ];
      for (const [name, value, labels] of expected) assert.is(readingOf(name, labels), value, name);
      assert.is(readingOf('dlog_peer_rtt_seconds', { peer: '3' }), undefined, 'unknown values are left out');
      assert.ok(Number(readingOf('process_resident_memory_bytes')) > 1e6);
      assert.ok(Number(readingOf('dlog_http_open_connections')) >= 1);
    }),
  );
}
Metrics(
  'return 406 for other media types',
  inWorld(async ({ url }) => {
    assert.is((await fetch(`${url}/metrics`, { headers: { accept: 'image/png' } })).status, 406);
  }),
);
Metrics('escape special characters', () => {
  const samples = [{ labels: { a: 'x"\\\ny' }, value: 1 }];
  const text = exposition([{ type: 'gauge', name: 'odd-name', help: 'a\nb', samples }], false);
  assert.is(text, '# HELP dlog_odd_name a\\nb\n# TYPE dlog_odd_name gauge\ndlog_odd_name{a="x\\"\\\\\\ny"} 1\n');
  parseExposition(text, false);
});
Metrics('are checked by a parser that rejects invalid text', () => {
  const gauge = '# HELP a b\n# TYPE a gauge\na 1\n';
  parseExposition(gauge, false);
  for (const text of [
    'a 1\n',
    `${gauge}a 1\n`,
    `${gauge}${gauge}`,
    gauge.trimEnd(),
    gauge.replace('a 1', 'a x'),
    gauge.replace('a 1', 'b 1'),
    gauge.replace('gauge', 'counter'),
    '# HELP a b\n# TYPE a histogram\na_bucket{le="1.0"} 2\na_bucket{le="+Inf"} 1\na_sum 1\na_count 1\n',
    '# HELP a b\n# TYPE a histogram\na_bucket{le="1.0"} 1\na_sum 1\na_count 1\n',
  ]) {
    assert.throws(() => parseExposition(text, false), undefined, text);
  }
  assert.throws(() => parseExposition(gauge, true), 'EOF');
});
Metrics.run();
