import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Absence, NodePast, PastEvent } from '../../../api/incidentShapes.ts';
import { leaderlessCause } from '../../../diagnosis/incidents/causes.ts';
import { explain, judge } from '../../../diagnosis/incidents/judge.ts';
import { votersAt } from '../../../diagnosis/incidents/leaderTerms.ts';
import { byHarm } from '../../../diagnosis/incidents/outages.ts';
import { linkFailures } from '../../../diagnosis/incidents/reach.ts';
import { causeWords, duration, factsOf, sentence } from '../../../diagnosis/incidents/words.ts';
import type { NodeId } from '../../../protocol/epoch.ts';
import { exampleIncidents, threeOClock } from '../../support/incidents.ts';

const Judge = suite('incidents: analysis');

Judge('derives the leaders, incidents and causes from the histories of the nodes', () => {
  const { nodes, from, known_until, leaders, incidents, outages } = exampleIncidents;
  assert.equal(judge(nodes, from, known_until), { known_until, leaders, incidents, outages });
});

Judge('makes one outage of a freeze with all its effects, and ranks it above the blips', () => {
  const ranked = [...exampleIncidents.outages].sort(byHarm);
  assert.equal(
    ranked.map(({ severity, cause, from, to, details }) => [severity, cause.kind, to - from, details.length]),
    [
      ['major', 'paused', 2000, 6],
      ['minor', 'unknown', 1000, 1],
      ['minor', 'link_slow', 10_000, 2],
    ],
  );
  assert.equal(ranked[0]?.harm, { leaderless_ms: 263, longest_wait_ms: 2001, waited: null, failed: 0 });
});

Judge('explains a single slow request, or says that the cause is unknown', () => {
  const at = (seconds: number): number => threeOClock + seconds * 1000;
  const because = { kind: 'paused', node: 8003, ms: 2000 } as const;
  assert.equal(explain(exampleIncidents, 8001, at(30.5))?.cause, { kind: 'no_leader', ms: 263, because });
  assert.equal(explain(exampleIncidents, 8003, at(31.5))?.cause, because);
  assert.equal(explain(exampleIncidents, 8002, at(75.2))?.cause, { kind: 'unknown' });
  assert.is(explain(exampleIncidents, 8002, at(75), 'reads'), null);
});

Judge('describes each incident in a sentence', () => {
  assert.equal(
    exampleIncidents.incidents.slice(0, 3).map((one) => sentence(one)),
    [
      'no leader for 263 ms (252 ms to detect, 11 ms to elect): node 8003 stalled for 2 s',
      ...[
        'writes at 8001 took up to 262 ms: there was no leader for 263 ms because node 8003 stalled for 2 s',
        'writes at 8002 took up to 260 ms: there was no leader for 263 ms because node 8003 stalled for 2 s',
      ],
    ],
  );
});

// ----------------------------------------------------------------------------------------------- small scenarios

const epoch = (round: number, leader: NodeId): number => round * 65_536 + leader;
const past = (id: NodeId, events: readonly PastEvent[], absences: readonly Absence[] = []): NodePast => ({
  id,
  heard: 'answered',
  clock: { ahead_ms: 0, within_ms: 1 },
  since: 0,
  events: [{ at: 1, kind: 'voters', voters: [1, 2, 3] }, ...events],
  slices: [],
  absences,
});
const away = (id: NodeId): NodePast => ({
  ...past(id, []),
  events: [],
  heard: 'unreachable',
  clock: null,
  since: null,
});
const led = (id: NodeId, at: number, round: number, by: NodeId): PastEvent =>
  id === by
    ? { at, kind: 'leads', epoch: epoch(round, by), leader: by }
    : { at, kind: 'follows', epoch: epoch(round, by), leader: by };
const lost = (at: number, round: number, by: NodeId, why: PastEvent['why'], ms = 0): PastEvent => ({
  at,
  kind: 'lost_leader',
  epoch: epoch(round, by),
  leader: by,
  ...(why && { why }),
  ms,
});
const reigns = (nodes: readonly NodePast[], until = 10_000) =>
  judge(nodes, 1000, until).leaders.map(({ from, to, leader }) => [from, to, leader]);

Judge("does not end a leader's term because one follower lost contact with it", () => {
  const nodes = [
    past(1, [led(1, 500, 1, 3), lost(3250, 1, 3, 'silent', 250), led(1, 6000, 1, 3)]),
    past(2, [led(2, 500, 1, 3)]),
    past(3, [led(3, 500, 1, 3)]),
  ];
  assert.equal(reigns(nodes), [[1000, 10_000, 3]]);
});

Judge('draws no conclusion if the nodes that would know are unreachable', () => {
  const nodes = [past(1, [led(1, 500, 1, 3), lost(3250, 1, 3, 'silent', 250)]), away(2), away(3)];
  assert.equal(reigns(nodes), [[1000, 3000, 3]]);
  const { incidents } = judge(nodes, 1000, 10_000);
  assert.equal(
    incidents.filter(({ kind }) => kind === 'no_leader'),
    [],
  );
});

Judge('still shows the leaderless gap after the crashed leader has come back', () => {
  const nodes = [
    past(1, [led(1, 500, 1, 3), lost(3001, 1, 3, 'closed', 1), led(1, 3020, 2, 2), led(1, 7000, 3, 3)]),
    past(2, [led(2, 500, 1, 3), lost(3001, 1, 3, 'closed', 1), led(2, 3019, 2, 2), led(2, 7001, 3, 3)]),
    past(
      3,
      [led(3, 500, 1, 3), { at: 5000, kind: 'started' }, led(3, 7000, 3, 3)],
      [{ from: 2200, to: 5000, kind: 'died' }],
    ),
  ];
  assert.equal(reigns(nodes).slice(0, 3), [
    [1000, 3000, 3],
    [3000, 3019, null],
    [3019, 7000, 2],
  ]);
  const { incidents } = judge(nodes, 1000, 10_000);
  assert.equal(incidents.find(({ kind }) => kind === 'no_leader')?.cause, { kind: 'died', node: 3 });
});

Judge('says of an unreachable node only that it was not heard from', () => {
  const cut: PastEvent = { at: 3001, kind: 'link_down', peer: 3, ms: 1 };
  const nodes = [
    past(1, [led(1, 500, 1, 3), cut, lost(3001, 1, 3, 'closed', 1), led(1, 3020, 2, 2)]),
    past(2, [led(2, 500, 1, 3), cut, lost(3001, 1, 3, 'closed', 1), led(2, 3019, 2, 2)]),
    away(3),
  ];
  const { incidents } = judge(nodes, 1000, 10_000);
  const cause = { kind: 'not_heard', node: 3, by: [1, 2] };
  assert.equal(
    incidents.map((one) => [one.kind, one.from, one.to, one.goes_on, one.cause]),
    [
      ['no_leader', 3000, 3019, false, cause],
      ['node_away', 3000, 10_000, true, cause],
    ],
  );
});

Judge('distinguishes a leader that lost its links from one that was paused', () => {
  const nodes = [
    past(1, [
      led(1, 500, 1, 3),
      { at: 3250, kind: 'link_down', peer: 3, ms: 250 },
      lost(3250, 1, 3, 'silent', 250),
      led(1, 3262, 2, 2),
    ]),
    past(2, [
      led(2, 500, 1, 3),
      { at: 3250, kind: 'link_down', peer: 3, ms: 250 },
      lost(3250, 1, 3, 'silent', 250),
      led(2, 3261, 2, 2),
    ]),
    past(3, [
      led(3, 500, 1, 3),
      { at: 3250, kind: 'link_down', peer: 1, ms: 250 },
      { at: 3250, kind: 'link_down', peer: 2, ms: 250 },
      { at: 3510, kind: 'steps_down', epoch: epoch(1, 3), why: 'no_majority' },
    ]),
  ];
  const { incidents } = judge(nodes, 1000, 10_000);
  assert.equal(incidents[0]?.cause, { kind: 'cut_off', node: 3, peers: [1, 2] });
  assert.equal(
    incidents.slice(1).map((one) => [one.kind, one.from, one.to]),
    [
      ['link_lost', 3000, 10_000],
      ['link_lost', 3000, 10_000],
    ],
  );
});

Judge('reports no lost link if one end had no history yet, or both were briefly busy', () => {
  const down = (at: number, peer: NodeId): PastEvent => ({ at, kind: 'link_down', peer, ms: 0 });
  const up = (at: number, peer: NodeId): PastEvent => ({ at, kind: 'link_up', peer });
  const first = { ...past(1, [up(5000, 2), up(5000, 3), led(1, 5010, 1, 3)]), since: 4900 };
  const nodes = [
    first,
    past(2, [led(2, 500, 1, 3), down(2000, 1), up(5000, 1), down(7000, 3), up(7400, 3)]),
    past(3, [led(3, 500, 1, 3), down(2000, 1), up(5000, 1)]),
  ];
  assert.equal(judge(nodes, 1000, 10_000).incidents, []);
});

Judge('does not mistake a rolling restart for a lost link', () => {
  const down = (at: number, peer: NodeId): PastEvent => ({ at, kind: 'link_down', peer, ms: 0 });
  const up = (at: number, peer: NodeId): PastEvent => ({ at, kind: 'link_up', peer });
  const nodes = [
    past(
      1,
      [led(1, 500, 1, 3), led(1, 4100, 1, 3), down(4200, 2), up(6000, 2)],
      [{ from: 2000, to: 4000, kind: 'stopped' }],
    ),
    past(
      2,
      [led(2, 500, 1, 3), down(2000, 1), up(4050, 1), led(2, 6000, 1, 3)],
      [{ from: 4200, to: 5950, kind: 'stopped' }],
    ),
    past(3, [led(3, 500, 1, 3), down(2000, 1), up(4050, 1), down(4200, 2), up(6000, 2)]),
  ];
  assert.equal(new Set(judge(nodes, 1000, 10_000).incidents.map(({ kind }) => kind)), new Set(['node_away']));
});

Judge('does not blame a leadership transfer on an earlier shutdown', () => {
  const end: PastEvent = { at: 5000, kind: 'steps_down', epoch: epoch(2, 2), why: 'handed_over' };
  const nodes = [
    past(1, [led(1, 500, 1, 1), led(1, 4000, 2, 2), led(1, 5020, 3, 3)]),
    past(2, [{ at: 1500, kind: 'stopping' }, { at: 2500, kind: 'started' }, led(2, 4000, 2, 2), end]),
    past(3, [led(3, 500, 1, 1), led(3, 4000, 2, 2), led(3, 5020, 3, 3)]),
  ];
  const found = judge(nodes, 4500, 10_000).incidents.map(({ cause }) => cause);
  assert.equal(found, [{ kind: 'handed_over', node: 2, to: 3 }]);
});

Judge('does not let brief delays chain two freezes into one outage', () => {
  const delay = (from: number, to: number, max_ms: number) =>
    ({ calls: 'writes', from, to, max_ms, failed: 0, waited: 1, waiting: 0, is_usual: false }) as const;
  const pauses = [2000, 9000].map((from): Absence => ({ from, to: from + 2000, kind: 'paused' }));
  const nodes = [
    { ...past(1, [led(1, 500, 1, 3)], pauses), delays: pauses.map(({ from, to }) => delay(from, to, 2000)) },
    { ...past(2, [led(2, 500, 1, 3)]), delays: [delay(3000, 10_000, 120)] },
    past(3, [led(3, 500, 1, 3)]),
  ];
  assert.equal(
    judge(nodes, 1000, 20_000).outages.map(({ from, to, cause }) => [from, to, cause.kind]),
    pauses.map(({ from, to }) => [from, to, 'paused']),
  );
});

Judge('does not let a long wait reach back into an earlier outage', () => {
  const pauses = [2000, 9000].map((from): Absence => ({ from, to: from + 4000, kind: 'paused' }));
  const delay = {
    calls: 'writes',
    from: 9000,
    to: 13_000,
    max_ms: 4000,
    failed: 0,
    waiting: 0,
    is_usual: false,
  } as const;
  const nodes = [
    { ...past(1, [led(1, 500, 1, 3)], pauses), delays: [delay] },
    past(2, [led(2, 500, 1, 3)]),
    past(3, [led(3, 500, 1, 3)]),
  ];
  assert.equal(
    judge(nodes, 1000, 20_000).outages.map(({ from, to }) => [from, to]),
    pauses.map(({ from, to }) => [from, to]),
  );
});

Judge('blames no link for a stalled peer, even while it reconnects', () => {
  const slow: PastEvent = { at: 2000, until: 2400, kind: 'link_slow', peer: 1, ms: 400 };
  const cut: PastEvent[] = [
    { at: 8500, kind: 'link_down', peer: 1, ms: 0 },
    { at: 9800, kind: 'link_up', peer: 1 },
  ];
  const pauses: Absence[] = [
    { from: 2010, to: 2390, kind: 'paused' },
    { from: 5000, to: 8000, kind: 'paused' },
  ];
  const nodes = [
    past(1, [led(1, 500, 1, 3)], pauses),
    past(2, [led(2, 500, 1, 3)]),
    past(3, [led(3, 500, 1, 3), slow, ...cut]),
  ];
  assert.equal(
    judge(nodes, 1000, 20_000).incidents.map(({ kind }) => kind),
    ['node_paused', 'node_paused'],
  );
});

Judge('lists a repeated change each time, but not the voters of a new cluster or of a restart', () => {
  const events: PastEvent[] = [
    { at: 600, kind: 'voters', voters: [1, 2, 3] },
    { at: 10_000, kind: 'archive_on' },
    { at: 20_000, kind: 'archive_off' },
    { at: 30_000, kind: 'archive_on' },
    { at: 40_000, kind: 'started' },
    { at: 40_000, kind: 'voters', voters: [1, 2, 4] },
    { at: 40_100, kind: 'archive_on' },
  ];
  const nodes = [1, 2, 3].map((id) => past(id, events));
  assert.equal(
    judge(nodes, 0, 50_000).incidents.map(({ from, kind }) => [from, kind]),
    events.slice(1, 4).map(({ at, kind }) => [at, kind]),
  );
});

/** The sentences about writes at node 1 that took `ms` during the second that starts at 3000. */
function ofWrites(ms: number, events: readonly PastEvent[], waiting = 0): readonly string[] {
  const reads = { done: 0, failed: 0, waiting: 0, p50_ms: null, p99_ms: null, max_ms: null };
  const writes = { done: 1, failed: 0, waiting, p50_ms: ms, p99_ms: ms, max_ms: ms };
  const first = { ...past(1, [led(1, 500, 1, 3), ...events]), slices: [{ from: 3000, ms: 1000, writes, reads }] };
  const { incidents } = judge([first, past(2, [led(2, 500, 1, 3)]), past(3, [led(3, 500, 1, 3)])], 3000, 4500);
  return incidents.filter(({ kind }) => kind === 'writes').map((one) => sentence(one));
}

Judge('reports slow writes even if the whole short period was slow, provided that something explains them', () => {
  assert.equal(ofWrites(310, [{ at: 2000, until: 5000, kind: 'link_slow', peer: 3, ms: 300 }]), [
    'writes at 1 took up to 310 ms: round trips between 1 and 3 took up to 300 ms',
  ]);
  assert.equal(ofWrites(310, []), [], 'as across an ocean');
});

Judge('blames a wait after a restart on the start, not on the shutdown', () => {
  const restart: PastEvent[] = [{ at: 2000, kind: 'stopping' }, { at: 2900, kind: 'started' }, led(1, 3400, 1, 3)];
  assert.equal(ofWrites(500, restart), ['writes at 1 took up to 500 ms: node 1 had just started']);
});

Judge('marks the duration of an ongoing wait as incomplete', () => {
  assert.match(ofWrites(2000, [], 1)[0] ?? '', 'took up to 2 s so far');
});

Judge('blames a link from the start of a long cut, even if a node stalled briefly then', () => {
  const failuresUntil = (to: number) => {
    const events = [
      { at: 2250, kind: 'link_down', peer: 2, ms: 250 },
      { at: to, kind: 'link_up', peer: 2 },
    ] as const;
    const stalled = { ...past(1, events), absences: [{ from: 2100, to: 2250, kind: 'paused' as const }] };
    const other = past(2, []);
    return linkFailures([stalled, other], stalled, other);
  };
  assert.equal(failuresUntil(5000), [{ from: 2000, to: 5000 }]);
  assert.equal(failuresUntil(2500), []);
});

Judge('blames a stall during a transfer of leadership only if it took up most of the gap', () => {
  const causeWithStall = (ms: number) => {
    const events = [{ at: 2000, kind: 'steps_down', epoch: epoch(1, 2), why: 'handed_over' }] as const;
    const nodes = [past(1, []), past(2, events, [{ from: 2010, to: 2010 + ms, kind: 'paused' }]), past(3, [])];
    return leaderlessCause(nodes, 2, 3, { from: 2000, to: 2450 });
  };
  assert.equal(causeWithStall(160), { kind: 'handed_over', node: 2, to: 3 });
  assert.equal(causeWithStall(400), { kind: 'paused', node: 2, ms: 400 });
});

Judge('blames a change of voters for the loss of the leader that it removed, even on a busy machine', () => {
  const causeOf = (next: NodeId, completedAt: number, absences: readonly Absence[] = []) => {
    const changed = [{ at: completedAt, kind: 'voters', voters: [1, 3, 4] }] as const;
    const left = { at: 2000, kind: 'steps_down', epoch: epoch(1, 2), why: 'handed_over' } as const;
    const nodes = [past(1, changed), past(2, [left, ...changed], absences), past(3, changed)];
    return leaderlessCause(nodes, 2, next, { from: 2000, to: 2100 }).kind;
  };
  assert.is(causeOf(1, 3000), 'voters_changed');
  assert.is(causeOf(3, 2200, [{ from: 2010, to: 2200, kind: 'paused' }]), 'voters_changed');
  assert.is(causeOf(3, 3000), 'handed_over');
});

Judge('does not take the PEERS of a new node for the voters', () => {
  const founders = [1, 2, 3].map((id) => past(id, [{ at: 1000, kind: 'voters', voters: [1, 2, 3] }]));
  const joining = past(4, [{ at: 2000, kind: 'voters', voters: [1, 2, 3, 4] }]);
  assert.equal(votersAt([...founders, joining], 3000), [1, 2, 3]);
});

Judge("blames the leader's links rather than its brief stall, if they stayed down long after it", () => {
  const causeWithCutUntil = (to: number) => {
    const cut = (peer: NodeId): PastEvent[] => [
      { at: 2000, kind: 'link_down', peer },
      { at: to, kind: 'link_up', peer },
    ];
    const leader = past(3, [], [{ from: 1900, to: 2120, kind: 'paused' }]);
    return leaderlessCause([past(1, cut(3)), past(2, cut(3)), leader], 3, 2, { from: 2000, to: 2250 });
  };
  assert.equal(causeWithCutUntil(5000), { kind: 'cut_off', node: 3, peers: [1, 2] });
  assert.equal(causeWithCutUntil(2300), { kind: 'paused', node: 3, ms: 220 });
});

const summariesOf = (nodes: readonly NodePast[]): readonly string[] =>
  judge(nodes, 1000, 600_000)
    .outages.toSorted(byHarm)
    .map((one) => `${causeWords(one.cause)}: ${factsOf(one)}`);
const slowWrite = (from: number, max_ms: number) =>
  ({ calls: 'writes', from, to: from + max_ms, max_ms, failed: 0, waiting: 0, is_usual: false }) as const;

Judge('ranks a killed leader above brief stalls, however quick the failover was', () => {
  const stalls = [30_000, 40_000, 50_000, 60_000].map((from): Absence => ({ from, to: from + 100, kind: 'paused' }));
  const failover = (id: NodeId) => [led(id, 500, 1, 3), lost(3001, 1, 3, 'closed', 1), led(id, 3020, 2, 2)];
  const nodes = [
    { ...past(1, failover(1), stalls), delays: stalls.map(({ from }) => slowWrite(from, 100)) },
    past(2, failover(2)),
    past(3, [led(3, 500, 1, 3)], [{ from: 3000, to: 18_000, kind: 'died' }]),
  ];
  assert.equal(summariesOf(nodes), [
    'node 3 crashed or was killed: lasted 15 s, no leader for 20 ms, no slow or failed calls recorded',
    ...stalls.map(() => 'node 1 stalled for 100 ms: clients waited up to that long'),
  ]);
});

Judge('does not call a failover harmless if clients waited in an outage that overlaps it', () => {
  const failover = (id: NodeId) => [led(id, 500, 1, 3), lost(3001, 1, 3, 'closed', 1), led(id, 3020, 2, 2)];
  const nodes = [
    { ...past(1, failover(1), [{ from: 9000, to: 9714, kind: 'paused' }]), delays: [slowWrite(9000, 714)] },
    past(2, failover(2)),
    past(3, [led(3, 500, 1, 3)], [{ from: 3000, to: 18_000, kind: 'died' }]),
  ];
  assert.is(
    summariesOf(nodes)[0],
    'node 3 crashed or was killed: lasted 15 s, no leader for 20 ms, clients waited up to 714 ms in an overlapping outage',
  );
});

Judge('does not blame a long loss of the majority on the nodes of brief stalls that follow it', () => {
  const long: Absence = { from: 3000, to: 8000, kind: 'paused' };
  const brief = [8500, 8720].map((from): Absence => ({ from, to: from + 200, kind: 'paused' }));
  const nodes = [
    past(1, [led(1, 500, 1, 3)], [long, ...brief]),
    past(2, [led(2, 500, 1, 3)], [long]),
    { ...past(3, [led(3, 500, 1, 3)], brief), delays: [slowWrite(3000, 5100), slowWrite(8500, 420)] },
  ];
  assert.match(summariesOf(nodes)[0] ?? '', /^nodes 1 and 2 stalled, which left no majority: .*waited up to 5.1 s$/);
});

Judge('does not measure a total outage by the one call that waited at its end', () => {
  const down = (id: NodeId, kind: Absence['kind'], from = 3000): NodePast => ({
    ...past(
      id,
      [led(id, 500, 1, 3), lost(3000, 1, 3, 'closed'), { at: 483_000, kind: 'started' }, led(id, 484_800, 2, 3)],
      [{ from, to: 483_000, kind }],
    ),
    delays: [slowWrite(483_000, 1800)],
  });
  for (const [first, others, cause] of [
    [down(1, 'stopped'), 'stopped', 'all nodes were shut down'],
    [down(1, 'stopped', 13_000), 'stopped', 'all nodes were shut down'],
    [down(1, 'died'), 'died', 'all nodes crashed or were killed'],
    [down(1, 'died'), 'stopped', 'all nodes were unavailable'],
    [away(1), 'stopped', 'nodes 1, 2 and 3 were unavailable, which left no majority'],
  ] as const)
    assert.equal(summariesOf([first, down(2, others), down(3, others)]), [
      `${cause}: no leader for 8 min, so nobody could write`,
    ]);
  assert.match(summariesOf([down(1, 'died'), away(2), away(3)]).join(), 'some clients waited at least 1.8 s');
});

Judge('writes durations without needless digits', () => {
  assert.equal(
    [999.7, 1800, 2000, 15_200].map((ms) => duration(ms)),
    ['1 s', '1.8 s', '2 s', '15 s'],
  );
});

Judge.run();
