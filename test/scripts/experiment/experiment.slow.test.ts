/** What experiments derive from their samples (statistics, guarantees, decisions), and their arguments. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type Message, metricsIn, writtenIn } from '../../../command/localCluster/nodeClient.ts';
import { auditOf, promisesOf } from '../../../scripts/experiment/audit.ts';
import { happenedIn } from '../../../scripts/experiment/causality.ts';
import { leaderNamed } from '../../../scripts/experiment/cluster.ts';
import { parseCommandLine } from '../../../scripts/experiment/commandLine.ts';
import { diedOf } from '../../../scripts/experiment/durability.ts';
import { PairPings } from '../../../scripts/experiment/latency.ts';
import { sidesOf } from '../../../scripts/experiment/partition.ts';
import { lightRoundTripMs, regionsOf } from '../../../scripts/experiment/regions.ts';
import type { LeaderSpell, WriteSample } from '../../../scripts/experiment/results.ts';
import { distributionOf, gapAround, spreadOf } from '../../../scripts/experiment/statistics.ts';
import { spellsTold } from '../../../scripts/experiment/watch.ts';

const Statistics = suite('experiment statistics');
const Arguments = suite('experiment arguments');
const Promises = suite('experiment guarantees');
const Decisions = suite('experiment decisions');

// ------------------------------------------------------------------------------------------------------- statistics

Statistics('use measured values as percentiles, and the sample standard deviation', () => {
  const spread = spreadOf([4, 1, 3, 2]);
  assert.equal(spread, { count: 4, average: 2.5, min: 1, p50: 2, p95: 4, p99: 4, max: 4, stdev: 1.291 });
  const hundred = spreadOf(Array.from({ length: 100 }, (_, i) => i + 1));
  assert.equal([hundred.p50, hundred.p95, hundred.p99], [50, 95, 99]);
});

Statistics('are zero without samples, and have no deviation for one', () => {
  assert.equal(spreadOf([]), { count: 0, average: 0, min: 0, p50: 0, p95: 0, p99: 0, max: 0, stdev: 0 });
  assert.is(spreadOf([7]).stdev, 0);
});

Statistics('give the cumulative distribution', () => {
  assert.equal(distributionOf([3, 1]), [
    [1, 0.5],
    [3, 1],
  ]);
});

Statistics('find the gap around a moment rather than a longer one nearby, including at either end', () => {
  assert.equal(gapAround([-30, 8, 32, 45], 26, -1000, 90), { fromMs: 8, ms: 24 });
  assert.equal(gapAround([60, 70], 50, 0, 80), { fromMs: 0, ms: 60 });
  assert.equal(gapAround([10], 50, 0, 100), { fromMs: 10, ms: 90 });
  assert.equal(gapAround([], 7, 5, 9), { fromMs: 5, ms: 4 });
});

// -------------------------------------------------------------------------------------------------------- arguments

const words = (line: string) => parseCommandLine(line.split(' '));
function wantedBy(line: string) {
  const parsed = words(line);
  if ('ok' in parsed && parsed.ok.kind === 'run') return parsed.ok.wanted;
  throw new Error(JSON.stringify(parsed));
}
const faultsOf = (line: string): string => {
  const understood = words(line);
  return 'faults' in understood ? understood.faults.join('\n') : '';
};

Arguments('default to the parameters of the plan', () => {
  const { experiments, nodes, label, out, language, settings } = wantedBy('all');
  assert.is(experiments.length, 6);
  assert.equal([nodes, label, out, language], [3, 'local', 'results', 'en']);
  assert.equal(
    [settings.messages, settings.clients, settings.node, settings.samples, settings.rounds],
    [100, 10, 'follower', 20, 5],
  );
});

Arguments('label a cluster by where it runs', () => {
  assert.is(wantedBy('latency --wan').label, 'wan');
  assert.is(wantedBy('latency --label cloud --urls http://a,http://b,http://c').label, 'cloud');
});

Arguments('that are invalid are reported together', () => {
  const faults = faultsOf('leader --messages 0 --urls http://a,ftp://b --label moon --out= --node x extra');
  for (const found of [
    /^extra: unexpected argument; name one experiment/m,
    /^EXPERIMENT: leader; accepted: concurrency, leader-failure,/m,
    /^--messages: 0; accepted: integer 1\.\./m,
    /^--urls: ftp:\/\/b; accepted: http:\/\/host:port/m,
    /^--urls: 1 given; accepted: all nodes of a cluster, at least 3/m,
    /^--label: moon; accepted: local, wan, cloud/m,
    /^--out: needs a value; accepted: a folder/m,
    /^--node: x; accepted/m,
  ])
    assert.match(faults, found);
});

Arguments('that exclude each other are refused', () => {
  assert.match(faultsOf('all --wan --urls http://a,http://b,http://c'), /--urls and --wan cannot be used together/);
  assert.match(faultsOf('all --wan --nodes 5'), /three regions with one node each/);
  assert.match(faultsOf('all --nodes 4'), /accepted: 3, 5 or 7/);
  assert.match(faultsOf('all --urls http://a,http://a/,http://c'), /http:\/\/a\/ is listed twice/);
  assert.match(faultsOf('--unknown'), /--unknown/);
});

// ------------------------------------------------------------------------------------------------------- guarantees

const write = (id: number, more: Partial<WriteSample> = {}): WriteSample => ({
  client: 1,
  node: 1,
  message: `m${id}`,
  atMs: id,
  ms: 1,
  outcome: 'acknowledged',
  id,
  ...more,
});
const message = (id: number, more: Partial<Message> = {}): Message => ({
  id,
  content: `m${id}`,
  lamport: 10 * id,
  node: 1,
  seen: 0,
  ...more,
});
const goodLog = [message(3), message(4), message(5)];
const goodWrites = [write(3), write(4), write(5)];
const brokenBy = (writes: readonly WriteSample[], ...logs: readonly (readonly Message[] | undefined)[]): string[] => {
  const audit = auditOf(writes, new Map(logs.map((log, i) => [i + 1, log])), 2);
  return promisesOf(audit, 0)
    .filter(({ held }) => !held)
    .map(({ promise }) => promise.split(' ').slice(0, 3).join(' '));
};

Promises('hold where all logs have every acknowledged write once', () => {
  assert.equal(brokenBy(goodWrites, goodLog, goodLog, goodLog), []);
});

Promises('fail when an acknowledged write is in only one log', () => {
  assert.equal(brokenBy(goodWrites, goodLog, goodLog.slice(0, 2)), ['nothing acknowledged is', 'all nodes hold']);
});

Promises('fail when a message is duplicated', () => {
  const twice = [...goodLog, message(6, { content: 'm4' })];
  assert.equal(brokenBy(goodWrites, twice, twice), ['nothing acknowledged is']);
});

Promises('fail when something was acknowledged under another id', () => {
  const moved = [message(3, { content: 'm4' }), message(4, { content: 'm3' }), message(5)];
  assert.equal(brokenBy(goodWrites, moved, moved), ['nothing acknowledged is']);
});

Promises('fail when a refused write is in a log, unless it was retried', () => {
  const refused = write(5, { outcome: 'refused', code: 'NO_LEADER' });
  assert.equal(brokenBy([write(3), write(4), refused], goodLog), ['nothing refused is']);
  assert.equal(brokenBy([...goodWrites, refused], goodLog), []);
  assert.equal(brokenBy([write(3), write(4), { ...refused, outcome: 'unknown' }], goodLog), []);
});

Promises('fail when logs differ, have gaps, or Lamport times do not rise', () => {
  const other = [message(3), message(4, { lamport: 41 }), message(5)];
  assert.equal(brokenBy(goodWrites, goodLog, other), ['all nodes hold']);
  const gap = [message(3), message(4), message(6, { content: 'm5' })];
  assert.ok(brokenBy([write(3), write(4)], gap, gap).includes('all nodes hold'));
  const falling = [message(3), message(4, { lamport: 30 }), message(5)];
  assert.equal(brokenBy(goodWrites, falling, falling), ['all nodes hold']);
});

Promises('fail when a log cannot be read', () => {
  assert.equal(brokenBy(goodWrites, goodLog, undefined), ['nothing acknowledged is', 'all nodes hold']);
  assert.equal(brokenBy(goodWrites, undefined), ['nothing acknowledged is', 'all nodes hold']);
});

Promises('fail when a node counts a violation', () => {
  const audit = auditOf([], new Map(), 0);
  assert.is(promisesOf(audit, 1).at(-1)?.held, false);
  assert.is(promisesOf(audit, 0).at(-1)?.held, true);
});

// -------------------------------------------------------------------------------------------------------- decisions

Decisions('name a leader only when a majority does', () => {
  assert.is(leaderNamed([3, 3, null], 2), 3);
  assert.is(leaderNamed([3, 2, null], 2), null);
  assert.is(leaderNamed([3, undefined, undefined], 2), null);
});

Decisions('isolate the leader with the largest possible minority', () => {
  assert.equal(sidesOf([1, 2, 3], 3, 2), { minority: [3], majority: [1, 2] });
  assert.equal(sidesOf([1, 2, 3, 4, 5], 4, 3), { minority: [4, 1], majority: [2, 3, 5] });
});

const spell = (node: number, fromMs: number, toMs: number, leader: LeaderSpell['leader']): LeaderSpell => ({
  node,
  fromMs,
  toMs,
  leader,
});

Decisions('treat a node as dead if it is silent after the kill, even if it was slow before', () => {
  const spells = [
    spell(1, 0, 1_990, 3),
    spell(1, 1_990, 2_500, 'silent'),
    spell(2, 0, 1_200, 3),
    spell(2, 1_200, 2_400, 'silent'),
    spell(3, 300, 1_500, 'silent'),
    spell(3, 1_500, 2_600, 3),
  ];
  assert.equal([...diedOf(spells, 2_000)], [1, 2]);
});

Decisions("take a node's leader periods from its events where available, and from polling otherwise", () => {
  const asked = [
    spell(1, -90, 17, 3),
    spell(1, 17, 41, null),
    spell(1, 41, 99, 2),
    spell(3, -90, 6, 3),
    spell(3, 6, 99, 'silent'),
  ];
  const mark = (atMs: number, event: string, words: string) => ({ node: 1, atMs, event, words });
  const story = [
    mark(-500, 'follows', 'node 3 leads in epoch 7'),
    mark(12, 'cut', 'peer 3: connection lost'),
    mark(13, 'lost the leader', 'no leader'),
    mark(20, 'lost the leader', 'no leader'),
    mark(31, 'follows', 'node 2 leads in epoch 9'),
  ];
  assert.equal(spellsTold(asked, story, 0), [
    spell(1, -90, 13, 3),
    spell(1, 13, 31, null),
    spell(1, 31, 99, 2),
    spell(3, -90, 6, 3),
    spell(3, 6, 99, 'silent'),
  ]);
});

Decisions('treat a write without a clear answer as unknown', () => {
  const answer = (status: number, body: object): ReturnType<typeof writtenIn> =>
    writtenIn({ status, body: Buffer.from(JSON.stringify(body)) });
  assert.equal(writtenIn(undefined), { outcome: 'unknown', code: 'NO_ANSWER' });
  assert.equal(answer(503, { code: 'NO_LEADER', outcome: 'not_done' }), { outcome: 'refused', code: 'NO_LEADER' });
  assert.equal(answer(503, { code: 'OUTCOME_UNKNOWN', outcome: 'unknown' }), {
    outcome: 'unknown',
    code: 'OUTCOME_UNKNOWN',
  });
  assert.equal(answer(502, {}), { outcome: 'unknown', code: 'HTTP_502' });
  assert.is(answer(200, { id: 7, lamport_timestamp: 9, seen: 3 }).outcome, 'acknowledged');
});

Decisions('read metrics with their labels', () => {
  const found = metricsIn('# HELP x\ndlog_voters 3\ndlog_peer_rtt_seconds{peer="2"} 0.0015\n');
  assert.equal([found.get('dlog_voters'), found.get('dlog_peer_rtt_seconds{peer="2"}')], [3, 0.0015]);
});

Decisions('record each ping once, skip earlier ones, and stop at the requested count', () => {
  const pings = new PairPings({ source: 1, target: 2 }, 3);
  const told = (ping: number, seconds: number): ReadonlyMap<string, number> =>
    metricsIn(`dlog_peer_pings_answered_total{peer="2"} ${ping}\ndlog_peer_last_rtt_seconds{peer="2"} ${seconds}\n`);
  pings.look(undefined, 0);
  for (const [atMs, ping] of [7, 7, 8, 8, 10, 11, 12].entries()) pings.look(told(ping, ping / 1000), atMs);
  assert.equal(
    pings.samples.map(({ ping, atMs, ms }) => [ping, atMs, ms]),
    [
      [8, 2, 8],
      [10, 4, 10],
      [11, 5, 11],
    ],
  );
  assert.ok(pings.isDone);
});

Decisions('keep recording pings after a restart, and when the peer appears late', () => {
  const pings = new PairPings({ source: 1, target: 2 }, 3);
  pings.look(metricsIn('dlog_peer_pings_answered_total{peer="2"} 0\n'), 0);
  for (const [atMs, ping] of [1, 1, 9].entries()) {
    const line = `dlog_peer_pings_answered_total{peer="2"} ${ping}\ndlog_peer_last_rtt_seconds{peer="2"} 0.5\n`;
    pings.look(metricsIn(line), atMs);
  }
  pings.look(metricsIn('dlog_peer_pings_answered_total{peer="2"} 0\n'), 5);
  pings.look(metricsIn('dlog_peer_pings_answered_total{peer="2"} 1\ndlog_peer_last_rtt_seconds{peer="2"} 0.25\n'), 6);
  assert.equal(pings.samples.map(({ ms }) => ms), [500, 500, 250]); // biome-ignore format: one line
});

Decisions("know what each message's writer had read", () => {
  const one = { client: '', node: 1, id: 1, lamport: 1, seen: 0, sentAtMs: 0, acknowledgedAtMs: 1 };
  const pairs = happenedIn(
    [
      { ...one, name: 'a', after: [] },
      { ...one, name: 'b', after: ['a'] },
    ],
    [['a', 'c']],
  );
  assert.equal(pairs, [
    { a: 'a', b: 'b', happened: 'before' },
    { a: 'a', b: 'c', happened: 'side by side' },
  ]);
});

Decisions('know the speed-of-light round trip between regions, and give a local cluster no regions', () => {
  const known = lightRoundTripMs('us', 'eu') ?? 0;
  assert.ok(known > 65 && known < 80, `${known} ms`); // 7,300 km at 204 km/ms, there and back.
  assert.is(lightRoundTripMs('us', 'eu'), lightRoundTripMs('eu', 'us'));
  assert.is(lightRoundTripMs('us', 'moon'), null);
  assert.is(regionsOf('local', [1, 2, 3]).size, 0);
  assert.equal(
    [...regionsOf('wan', [1, 2, 3])],
    [
      [1, 'us'],
      [2, 'eu'],
      [3, 'asia'],
    ],
  );
});

for (const each of [Statistics, Arguments, Promises, Decisions]) each.run();
