/** Tests the incident history of three simulated nodes. It must be accurate to a heartbeat, and never wrong during an outage. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Cause, Incident } from '../../api/incidentKinds.ts';
import type { Judgement, Outage } from '../../api/incidentShapes.ts';
import { changesIn } from '../../diagnosis/incidents/changes.ts';
import { investigate } from '../../diagnosis/incidents/investigate.ts';
import type { Span } from '../../diagnosis/incidents/leaderTerms.ts';
import { causeWords, sentence } from '../../diagnosis/incidents/words.ts';
import { heartbeatMs, RecordedCluster } from '../support/recordedCluster.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { sampled, seeds } from '../support/seeds.ts';

const Incidents = sampled(suite('incidents of a simulated cluster'), 3);

const isNear = (a: number, b: number): boolean => Math.abs(a - b) <= heartbeatMs;
function vacancyIn({ incidents }: Pick<Judgement, 'incidents'>): Extract<Incident, { kind: 'no_leader' }> {
  const [vacancy] = incidents.filter((one) => one.kind === 'no_leader');
  if (!vacancy) throw new Error(`nobody says that nobody led: ${JSON.stringify(incidents)}`);
  return vacancy;
}

Incidents('a paused leader loses leadership, and reports the cause afterwards', () => {
  const town = new RecordedCluster();
  const at = town.now;
  town.pause(3);
  town.run(2000, 1, 2);
  town.resume(3);
  const before = vacancyIn(town.judge(1, 2));
  assert.equal(before.cause, { kind: 'not_heard', node: 3, by: [1, 2] });
  assert.ok(isNear(before.from, at), `${before.from} ${at}`);
  town.run(5000, 1, 2, 3);
  const vacancy = vacancyIn(town.judge(1, 2, 3));
  assert.equal(vacancy.cause, { kind: 'paused', node: 3, ms: 2000 });
  assert.is(vacancy.from, Math.round(at));
  const [next] = town.scenario.leaderships(at);
  assert.ok(isNear(vacancy.to, next?.at ?? 0));
  assert.equal([vacancy.lost, vacancy.next], [3, 2]);
  assert.equal(town.contradictions(), []);
});

Incidents('a leader that died reports that after its restart', () => {
  const town = new RecordedCluster();
  const at = town.now;
  town.kill(3);
  town.run(3000, 1, 2);
  assert.equal(vacancyIn(town.judge(1, 2)).cause, { kind: 'not_heard', node: 3, by: [1, 2] });
  town.start(3);
  town.run(5000, 1, 2, 3);
  const judgement = town.judge(1, 2, 3);
  const vacancy = vacancyIn(judgement);
  assert.equal(vacancy.cause, { kind: 'died', node: 3 });
  assert.ok(isNear(vacancy.from, at));
  const away = judgement.incidents.find(({ kind }) => kind === 'node_away');
  assert.ok(away && isNear(away.from, at) && away.to - at > 3000);
  assert.equal(town.contradictions(), []);
});

Incidents('a leader survives losing one follower, but not both', () => {
  const town = new RecordedCluster();
  const { cluster } = town.scenario;
  town.content = null;
  cluster.network.cut(3, 1);
  town.run(2000, 1, 2);
  town.run(1000, 2, 3);
  const { leaders, incidents } = town.judge(1, 2, 3);
  assert.equal(
    leaders.map(({ leader }) => leader),
    [3],
  );
  assert.equal(
    incidents.map(({ kind }) => kind),
    ['link_lost'],
  );
  const at = town.now;
  cluster.network.cut(3, 2);
  town.run(1000, 1, 2);
  town.run(1000, 3);
  assert.not.ok(
    town.judge(3).leaders.some(({ leader, to }) => leader === null || to > at + 300),
    'it cannot know',
  );
  assert.equal(
    town.judge(3).incidents.map(({ cause }) => cause),
    [1, 2].map((node) => ({ kind: 'not_heard', node, by: [3] })),
    'it cannot know whether its peers are running either',
  );
  cluster.network.heal();
  town.run(8000, 1, 2, 3);
  const vacancy = vacancyIn(town.judge(1, 2, 3));
  assert.equal(vacancy.cause, { kind: 'cut_off', node: 3, peers: [1, 2] });
  assert.ok(isNear(vacancy.from, at), `${vacancy.from} ${at}`);
  assert.equal(town.contradictions(), []);
});

Incidents('a shutdown transfers leadership, and shows as a short gap', () => {
  const town = new RecordedCluster();
  const { cluster } = town.scenario;
  town.run(2000, 1, 2, 3);
  cluster.stop(3);
  town.run(2000, 1, 2);
  const vacancy = vacancyIn(town.judge(1, 2));
  assert.ok(vacancy.to - vacancy.from < 100);
  assert.equal(town.contradictions(), []);
});

// ------------------------------------------------------------------------------------------------------ a sick node

const sicknessesIn = ({ incidents }: Judgement): readonly Incident[] =>
  incidents.filter(({ kind }) => kind === 'node_sick');

Incidents('a wrong clock is one outage, from the transfer of leadership to its return', () => {
  const town = new RecordedCluster();
  const at = town.now;
  town.scenario.cluster.jumpWall(3, 365 * 86_400_000);
  town.run(10_000);
  assert.match(
    sicknessesIn(town.judge(1, 2))
      .map((one) => sentence(one))
      .join(),
    /^node 3 was unfit to lead for [\d.]+ s so far: the clock on 3 was 365 d ahead$/,
  );
  town.scenario.cluster.jumpWall(3, -365 * 86_400_000);
  town.run(36_000);
  const { outages, leaders } = town.judge(1, 2, 3);
  assert.equal(
    outages.map(({ cause, goes_on, from, to }) => [
      causeWords(cause),
      goes_on,
      ...[from, to].map((ms) => Math.round((ms - at) / 1000)),
    ]),
    [['the clock on 3 was 365 d ahead, so node 3 transferred leadership to 2', false, 1, 11]],
  );
  assert.equal(
    leaders.flatMap(({ leader }) => leader ?? []),
    [3, 2, 3],
  );
});

for (const [writeMs, words] of [
  [700, /^disk writes on 3 took up to 700 ms$/],
  [20_000, /^the disk on 3 hung$/],
] as const)
  Incidents(`a leader's disk that takes ${writeMs} ms is one outage, while it lasts and afterwards`, () => {
    const town = new RecordedCluster();
    town.run(6000);
    const { faults } = town.scenario.cluster.disk(3);
    for (const slowFsyncMs of [writeMs, 0]) {
      faults.slowFsyncMs = slowFsyncMs;
      town.run(14_000);
      const { outages } = town.judge(1, 2, 3);
      assert.match(outages.map(({ cause }) => causeWords(cause)).join(), words);
      assert.is(outages[0]?.goes_on, slowFsyncMs > 0);
      for (const kind of ['writes', 'no_leader', 'node_sick'])
        assert.ok(
          outages[0]?.details.some((one) => one.kind === kind),
          kind,
        );
    }
  });

Incidents('two disks that hang are one outage that names both, and explain the time without a leader', () => {
  const town = new RecordedCluster();
  town.run(6000);
  for (const slowFsyncMs of [20_000, 0]) {
    for (const id of [1, 2]) town.scenario.cluster.disk(id).faults.slowFsyncMs = slowFsyncMs;
    town.run(14_000);
    const judgement = town.judge(1, 2, 3);
    const major = judgement.outages.filter(({ severity }) => severity === 'major');
    assert.equal(
      [vacancyIn(judgement), ...major].map(({ cause }) => causeWords(cause)),
      ['the disks on 1 and 2 hung', 'the disks on 1 and 2 hung'],
    );
  }
});

Incidents('clocks that disagree without a verdict are an incident with its span and their difference', () => {
  const town = new RecordedCluster();
  const { cluster } = town.scenario;
  const said = (): readonly string[] =>
    town.judge(1, 2, 3).incidents.flatMap((one) => (one.kind === 'clocks_apart' ? sentence(one) : []));
  town.kill(1);
  town.run(5000);
  cluster.jumpWall(2, 20_000);
  cluster.jumpWall(3, 50_000);
  town.run(13_400);
  const cause = 'the clocks were 30 s apart, so delays that were set meanwhile may end that much late';
  assert.equal(said(), [`the nodes had no agreed time for 12 s so far: ${cause}`]);
  town.run(2600);
  cluster.jumpWall(2, 30_000);
  town.run(5000);
  assert.equal(said(), [`the nodes had no agreed time for 15 s: ${cause}`]);
});

Incidents('the terms keep their order when all clocks are set back between two changes of leader', () => {
  const town = new RecordedCluster();
  town.run(15_000);
  town.stop(3);
  town.run(2000);
  town.stepTime(-10_000);
  town.start(3);
  town.run(15_000);
  const { leaders, outages } = town.judge(1, 2, 3);
  assert.equal(
    leaders.flatMap(({ leader }) => leader ?? []),
    [3, 2, 3],
  );
  assert.equal(
    outages.filter(({ goes_on, severity }) => goes_on || severity === 'major'),
    [],
  );
});

Incidents('a node that keeps crashing is sick from its second failure on, and not for ever if it stays down', () => {
  const town = new RecordedCluster();
  const at = town.now;
  for (let crash = 0; crash < 3; crash++) {
    town.kill(3);
    town.run(1000);
    if (crash < 2) town.start(3);
    town.run(crash < 2 ? 9000 : 35_000);
  }
  assert.equal(
    sicknessesIn(town.judge(1, 2)).map((one) => [Math.round((one.from - at) / 1000), sentence(one)]),
    [[10, 'node 3 was unfit to lead for 40 s: node 3 had failed 3 times']],
  );
});

// ------------------------------------------------------------------------------------------ two paused followers

const wires = [1, 2, 3].flatMap((a) => [1, 2, 3].flatMap((b) => (a === b ? [] : [[a, b] as const])));
const noMajority: Cause = { kind: 'no_majority', away: [1, 2], state: 'paused' };
const linkFaultsIn = ({ incidents }: Pick<Judgement, 'incidents'>): readonly string[] =>
  incidents
    .map((one) => sentence(one).replace(/\d+ ms/, '…'))
    .filter((text) => /cut off|disconnected|round trips/.test(text));

for (const seed of seeds(8))
  Incidents(`no link is blamed, however two followers pause and resume, and whenever we ask (seed ${seed})`, () => {
    const random = new SeededRandom(seed);
    const town = new RecordedCluster({ seed });
    const pauseMs = 3000 + random.int(4000); // Connections are closed after 5 s of silence.
    for (const id of random.shuffle([1, 2])) {
      town.run(random.int(30));
      town.pause(id);
    }
    // A busy machine reads what has piled up in the sockets only a while after the timers have fired.
    for (const [a, b] of wires) if (b !== 3) town.scenario.cluster.network.stall(a, b, pauseMs + random.int(150));
    town.run(pauseMs);
    for (const id of random.shuffle([1, 2])) {
      town.resume(id);
      town.run(random.int(30));
    }
    for (let asked = 0; asked < 12; asked++) {
      town.run(250);
      assert.equal(linkFaultsIn(town.judge(1, 2, 3)), []);
    }
    assert.equal(
      town.judge(1, 2, 3).outages.map(({ cause }) => cause),
      [noMajority],
    );
  });

// This is what nodes see if their connections go through a proxy, and the proxy's process stalls.
Incidents('links that freeze just after such a pause are on its card, and do not change its cause', () => {
  const town = new RecordedCluster();
  town.pause(1, 2);
  town.run(3500);
  town.resume(1, 2);
  town.run(2500);
  for (const [a, b] of wires) if (a === 1 || b === 1) town.scenario.cluster.network.stall(a, b, 400);
  town.run(3000);
  assert.equal(
    town.judge(1, 2, 3).outages.map(({ cause, details }) => [cause, linkFaultsIn({ incidents: details })]),
    [
      [
        noMajority,
        [
          'writes at 1 took up to …: node 1 was cut off from 2 and 3',
          'nodes 1 and 2 were disconnected for …',
          'nodes 1 and 3 were disconnected for …',
        ],
      ],
    ],
  );
});

// ------------------------------------------------------------------------------------- outages with a known cause

/** Each fault strikes while 3 leads, lasts for `ms`, and returns its true cause. */
const faults: Readonly<Record<string, (town: RecordedCluster, ms: number) => Cause>> = {
  'the leader is killed': (town, ms) => {
    town.kill(3);
    town.run(ms);
    town.start(3);
    return { kind: 'died', node: 3 };
  },
  'a follower is down for minutes': (town) => {
    town.kill(1);
    town.content = null;
    town.run(200_000);
    town.content = 'tea';
    town.start(1);
    return { kind: 'died', node: 1 };
  },
  'both followers are killed': (town, ms) => {
    town.kill(1, 2);
    town.run(ms);
    town.start(1, 2);
    return { kind: 'no_majority', away: [1, 2], state: 'died' };
  },
  'all nodes are killed': (town, ms) => {
    town.kill(1, 2, 3);
    town.run(ms);
    town.start(1, 2, 3);
    return { kind: 'no_majority', away: [1, 2, 3], state: 'died', all: true };
  },
  'the leader is paused': (town, ms) => {
    town.pause(3);
    town.run(ms);
    town.resume(3);
    return { kind: 'paused', node: 3, ms };
  },
  'a follower is paused': (town, ms) => {
    town.pause(2);
    town.run(ms);
    town.resume(2);
    return { kind: 'paused', node: 2, ms };
  },
  'both followers are paused': (town, ms) => {
    town.pause(1, 2);
    town.run(ms);
    town.resume(1, 2);
    return { kind: 'no_majority', away: [1, 2], state: 'paused' };
  },
  'a link is cut': (town, ms) => {
    town.scenario.cluster.network.cut(1, 3);
    town.run(ms);
    town.scenario.cluster.network.heal();
    return { kind: 'cut_off', node: 1, peers: [3] };
  },
  'the leader is cut off': (town, ms) => {
    town.scenario.cluster.network.isolate(3);
    town.run(ms);
    town.scenario.cluster.network.heal();
    return { kind: 'cut_off', node: 3, peers: [1, 2] };
  },
};

for (const seed of [5, 1])
  Incidents(
    `each fault is one outage with its true cause, however and whenever it is asked for (seed ${seed})`,
    async () => {
      const random = new SeededRandom(seed);
      const town = new RecordedCluster();
      const truths = random.shuffle(Object.entries(faults)).map(([name, strike]) => {
        town.run(2000);
        const from = town.now;
        const cause = strike(town, 1000 * (2 + random.int(6)));
        const to = town.now;
        do town.run(4000);
        while (town.scenario.cluster.leader !== 3);
        return { name, from, to, cause };
      });
      town.content = null; // No write may be waiting while the histories age.
      town.run(1500);
      const end = town.now;
      const ask = async (period: Span): Promise<readonly Outage[]> =>
        (await investigate(async (span) => random.shuffle(town.pasts(span)), period, town.now))!.outages;
      const outages = await ask({ from: town.begunAt, to: end });
      const story = outages
        .map(({ details }) => details.map((one) => `${one.from} ${sentence(one)}`).join('\n'))
        .join('\n\n');
      // A leader that fails again is sick from when its successor is elected, and that is an outage of its own. So is its return
      // after a long cooldown.
      const struck = outages.filter(({ cause }) => cause.kind !== 'sick' && cause.kind !== 'handed_over');
      for (const [i, { from, cause }] of outages.entries()) {
        if (cause.kind === 'sick')
          assert.ok(cause.node === 3 && struck.some((one) => one.from <= from && from <= one.to), story);
        if (cause.kind === 'handed_over') assert.ok(cause.to === 3 && outages[i - 1]?.cause.kind === 'sick', story);
      }
      assert.equal(
        struck.map(({ cause }) => cause),
        truths.map(({ cause }) => cause),
        story,
      );
      for (const [i, { name, from, to, cause }] of truths.entries()) {
        const { details, harm, severity, ...outage } = struck[i] as Outage;
        assert.ok(
          Math.abs(outage.from - from) <= 2 * heartbeatMs && outage.to >= to,
          `${name}: ${outage.from}, not ${from}`,
        );
        if (cause.kind !== 'cut_off')
          assert.not.match(details.map((one) => sentence(one)).join(), /cut off|disconnected|round trips/, name);
        if (cause.kind !== 'no_majority') continue;
        const { unnoticed_ms, no_majority_ms = 0, election_ms } = vacancyIn({ incidents: details });
        assert.ok(
          (unnoticed_ms ?? 0) + no_majority_ms >= to - from - 2 * heartbeatMs && (election_ms ?? 0) < 500,
          story,
        );
        assert.equal([severity, harm.leaderless_ms >= to - from - heartbeatMs], ['major', true], name);
      }
      // The slices get coarser as they age, and in longer periods.
      for (const laterMs of [0, 20 * 60_000, 24 * 3_600_000]) {
        town.age(laterMs);
        assert.equal(await ask({ from: town.begunAt, to: town.now }), outages);
        for (const outage of outages) {
          const at = Math.round(random.between(outage.from, outage.to));
          const [before = 0, after = 0] = [0, 0].map(() => random.pick([1, 1000, 100_000, 3_600_000]));
          const found = await ask({ from: Math.max(town.begunAt, at - before), to: Math.min(town.now, at + after) });
          const [first = outage] = found;
          const place = outages.findIndex(({ from }) => from === first.from);
          assert.equal(found, outages.slice(place, place + found.length));
          assert.ok(found.some(({ from }) => from === outage.from));
        }
      }
    },
  );

Incidents('each change is listed once with its call, although nodes catch up and restart', () => {
  const town = new RecordedCluster();
  const week = { keep: { bytes: 0, seconds: 7 * 86_400 } };
  const changes = [week, { first_id: 3 }, { first_id: 5 }, { keep: { bytes: 0, seconds: 0 } }, week];
  town.run(2000);
  town.kill(1);
  const from = town.now;
  for (const change of changes) town.order(change);
  town.run(8000);
  town.start(1);
  town.run(2000);
  town.kill(1, 2, 3);
  town.run(1000);
  town.start(1, 2, 3);
  town.content = null;
  town.run(90_000);
  const late = town.now;
  town.kill(2);
  town.scenario.cluster.wipe(2);
  town.start(2);
  town.run(5000);
  const listed = (since: number): readonly Incident[] =>
    changesIn(town.pasts({ from: since, to: town.now })).filter((one) => one.from >= since);
  assert.equal(
    listed(from).map((one) => [sentence(one), one.call]),
    [
      'retention was set to 7 d',
      'messages before 3 were removed from the disks',
      'messages before 5 were removed from the disks',
      'retention was set to keep everything',
      'retention was set to 7 d',
    ].map((words, i) => [words, JSON.stringify(changes[i])]),
  );
  assert.equal(listed(late), []);
});

Incidents.run();
