/** What nodes report, how it is shown to the user, and the order of a rolling restart. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { machineNamed } from '../../scripts/cloud/discover.ts';
import { placesOf, zonesByDefault } from '../../scripts/cloud/layout.ts';
import { parseReportedStatus } from '../../scripts/cloud/nodeWords.ts';
import { lagOf, leaderAmong, outputLines, type Seen, statusLines, table } from '../../scripts/cloud/outputs.ts';
import { nextOf, obstacles, unfinished } from '../../scripts/cloud/rolling.ts';
import { digest, exitOf, FakeCloudWorld, fine, project } from './cloudWorld.ts';
import { FakeCloudCluster, type FakeNodeReport, wordsOf } from './playedCluster.ts';

const places = placesOf(zonesByDefault);
const seenOf = (...told: readonly (FakeNodeReport | string)[]): readonly Seen[] =>
  told.map((one, i) => {
    const place = places[i]!;
    const machine = {
      place,
      status: 'RUNNING',
      internal: place.ip,
      external: null,
      image: digest,
      machineType: 'e2-micro',
      userData: null,
    };
    const words = typeof one === 'string' ? one : (parseReportedStatus(wordsOf(place.id, one)) ?? 'nothing');
    return { machine, balancer: 'HEALTHY', words };
  });

const Figures = suite('cloud status');

Figures("parses a node's report, and detects a missing one", () => {
  const words = parseReportedStatus(wordsOf(8002, { rtts: { 8001: 99.5 }, last: 7 }));
  assert.equal([words?.nodeId, words?.leaderId, words?.role, words?.lastIndex], [8002, 8001, 'follower', 7]);
  assert.equal([...(words?.rtts ?? [])], [[8001, 99.5]]);
  assert.is(words?.image, digest);
  assert.is(parseReportedStatus('bash: no such file'), undefined);
});
Figures('shows who leads, who lags, and what each choice of leader would cost', () => {
  const rtts = { 8001: { 8002: 99, 8003: 154 }, 8002: { 8001: 99, 8003: 252 }, 8003: { 8001: 154, 8002: 252 } };
  const seen = seenOf({ rtts: rtts[8001] }, { rtts: rtts[8002], last: 4 }, { rtts: rtts[8003] });
  const lines = statusLines(seen, '203.0.113.80').join('\n');
  assert.match(lines, 'load balancer 203.0.113.80; 8001 leads');
  assert.match(lines, /log-node-2 .* healthy +follower +10 +6\n/);
  assert.match(lines, /8001 +us-central1-a +99 ms +leads now, lowest/);
  assert.match(lines, /8003 +asia-east1-a +154 ms/);
});
Figures('explains why a node is unreachable', () => {
  const lines = statusLines(seenOf({}, 'ssh ended with 255', {}), null).join('\n');
  assert.match(lines, 'log-node-2: ssh ended with 255');
  assert.match(lines, 'not known yet');
  assert.is(leaderAmong(seenOf('x', 'y', 'z')), null);
});
Figures('reaches all nodes on the first ssh, when there is no key yet', async () => {
  const { world } = new FakeCloudCluster();
  assert.is(await exitOf(world, 'status'), 0);
  assert.not.match(world.said.join(), 'no response from');
});
Figures('shows the last output of a node that does not start', async () => {
  const world = new FakeCloudWorld((argv) => {
    const line = argv.join(' ');
    if (line.includes('instances list'))
      return fine([{ name: 'log-node-1', zone: 'x/us-central1-a', status: 'RUNNING', networkInterfaces: [{}] }]);
    if (!line.includes('ask-node.sh')) return fine({});
    const stdout = 'boot b1\nimage \nsaid the secret distributed-log-cluster-secret is empty\n';
    return { code: 1, stdout, stderr: 'curl: (7) Failed to connect to 127.0.0.1 port 8080' };
  });
  assert.is(await exitOf(world, 'status'), 1);
  assert.match(world.said.join('\n'), /log-node-1: curl: \(7\).*\n {4}the secret \S+ is empty\n/);
});
Figures('sizes columns to their contents', () => {
  assert.equal(
    table([
      ['a', 'bb'],
      ['ccc', 'd'],
    ]),
    ['  a    bb', '  ccc  d'],
  );
});
Figures('after a deploy lists addresses, links, commands and how to read the token', () => {
  const machines = seenOf({}, {}, {}).map(({ machine }) => machine);
  const told = { project, address: '203.0.113.80', domain: null, token: true, machines };
  const lines = outputLines(told).join('\n');
  for (const word of [
    'http://203.0.113.80/dashboard',
    'log-node-3',
    '10.80.3.10',
    'http://localhost:8003/dashboard',
    'unencrypted',
    'secrets versions access',
  ])
    assert.match(lines, word);
  const secure = outputLines({ ...told, domain: 'log.example.org' }).join('\n');
  assert.match(secure, 'https://log.example.org/dashboard');
  assert.not.match(secure, 'unencrypted');
});
Figures('finds a node by any of its names', () => {
  const machines = seenOf({}, {}, {}).map(({ machine }) => machine);
  for (const who of ['log-node-2', '8002', 'europe']) assert.is(machineNamed(machines, who).place.id, 8002);
  assert.throws(() => machineNamed(machines, 'mars'), /no such node; the nodes are log-node-1 \(8001, us-central1-a\)/);
});
Figures.run();

const Rolling = suite('rolling restart');

Rolling('restarts followers first and the leader last, even if the leader changes', () => {
  assert.is(nextOf(seenOf({}, {}, {}), new Set()), 8002);
  assert.is(nextOf(seenOf({}, {}, {}), new Set([8002])), 8003);
  assert.is(nextOf(seenOf({}, {}, {}), new Set([8002, 8003])), 8001);
  const moved = { leader: 8003 };
  assert.is(nextOf(seenOf(moved, moved, moved), new Set([8002])), 8001);
  assert.is(nextOf(seenOf({}, {}, {}), new Set([8001, 8002, 8003])), undefined);
});
Rolling('considers a node done once it has restarted, is healthy and has caught up', () => {
  const why = (told: FakeNodeReport | string): string | undefined => unfinished(seenOf({}, told, {}), 8002, 'b0');
  assert.is(why({}), undefined);
  assert.match(why({ boot: 'b0' }) ?? '', 'not restarted yet');
  assert.match(why({ health: 'unhealthy' }) ?? '', 'its health is unhealthy');
  assert.match(why({ troubles: [{ code: 'OLD_LOG_FORMAT' }] }) ?? '', 'run distributed-log upgrade');
  assert.match(why({ last: 3 }) ?? '', '7 entries behind');
  assert.is(why('no answer'), 'no answer');
  assert.is(lagOf(seenOf({}, {}), parseReportedStatus(wordsOf(8002, { last: 12 }))!), 0);
});
Rolling('does not start while a node is missing or receives no requests', () => {
  assert.equal(obstacles(seenOf({}, {}, {})), []);
  assert.equal(obstacles(seenOf({}, 'ssh ended with 255', { last: 1 })), [
    'log-node-2: ssh ended with 255',
    'log-node-3: it is 9 entries behind',
  ]);
  const [first, second, third] = seenOf({}, {}, {}) as [Seen, Seen, Seen];
  const dead = { ...second, balancer: 'UNHEALTHY' };
  assert.equal(obstacles([first, dead, third]), ['log-node-2: the load balancer reports it as unhealthy']);
  const unasked = [first, dead, third].map((one) => ({ ...one, balancer: 'unknown' }));
  assert.equal(obstacles(unasked), [], 'one that finds nobody alive has no say');
});

Rolling.run();
