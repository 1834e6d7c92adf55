/**
 * Thirteen outages of a simulated cluster: what each node's dashboard says during them, and the verdict afterwards.
 *
 * Times are in seconds since the fault. Every page begins with "leader 3 | Healthy", and each change of it is listed.
 * The expectations are in outages.txt. Run with REWRITE=1 to rewrite that file, and check that every changed line is true.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { investigate } from '../../diagnosis/incidents/investigate.ts';
import { byHarm } from '../../diagnosis/incidents/outages.ts';
import { causeWords, duration, factsOf, sentence } from '../../diagnosis/incidents/words.ts';
import { RecordedCluster } from '../support/recordedCluster.ts';
import type { SimulatedCluster } from '../support/simulatedCluster.ts';
import { SimulatedPage } from '../support/simulatedPage.ts';

/** Each outage begins while node 3 leads, and ends when its fault is repaired. */
const outages: Readonly<Record<string, (town: RecordedCluster, cluster: SimulatedCluster) => void>> = {
  'the leader is paused for 4 s': (town) => {
    town.pause(3);
    town.run(4000);
    town.resume(3);
  },
  '1 does not hear the leader for 4 s': (town, { network }) => {
    network.cut(3, 1, { oneWay: true });
    town.run(4000);
    network.heal();
  },
  'the link between 1 and the leader is cut for 4 s': (town, { network }) => {
    network.cut(3, 1);
    network.reset(3, 1);
    town.run(4000);
    network.heal();
  },
  'the leader is cut off from both followers for 4 s': (town, { network }) => {
    network.isolate(3);
    town.run(4000);
    network.heal();
  },
  'the link between 1 and the leader has a delay of 150 ms each way for 4 s': (town, { network }) => {
    network.shapeLink(3, 1, { latencyMs: 150 });
    town.run(4000);
    network.shapeLink(3, 1, { latencyMs: 0.25 });
  },
  "the leader's disk takes 300 ms to sync for 4 s": (town, cluster) => {
    cluster.disk(3).faults.slowFsyncMs = 300;
    town.run(4000);
    cluster.disk(3).faults.slowFsyncMs = 0;
  },
  "the leader's disk has no room for 4 s": (town, cluster) => {
    cluster.disk(3).faults.freeBytes = 0;
    town.content = 'tea'.repeat(10_000); // These fill the segments that the disk has already.
    town.run(4000);
    town.content = 'tea';
    cluster.disk(3).faults.freeBytes = Number.MAX_SAFE_INTEGER;
  },
  'both followers are paused for 4 s': (town) => {
    town.pause(1, 2);
    town.run(4000);
    town.resume(1, 2);
  },
  'all nodes are killed, and start after 4 s': (town) => killFor(town, 1, 2, 3),
  'follower 1 is killed, and starts after 4 s': (town) => killFor(town, 1),
  'the leader is killed, and starts after 4 s': (town) => killFor(town, 3),
  'each node in turn is shut down, and starts after 1 s': (town) => {
    for (const id of [1, 2, 3]) {
      town.stop(id);
      town.run(1000);
      town.start(id);
      town.run(1500);
    }
  },
  'a new node 4 replaces the leader as a voter': (town, cluster) => {
    cluster.join(4);
    town.start(4);
    town.run(1000);
    town.order({ voters: [{ id: 1 }, { id: 2 }, { id: 4 }] });
  },
};
function killFor(town: RecordedCluster, ...ids: readonly number[]): void {
  town.kill(...ids);
  town.run(4000);
  town.start(...ids);
}

const recoveryMs = 6000;

async function record(strike: (typeof outages)[string]): Promise<string> {
  const town = new RecordedCluster({ segmentBytes: 128 * 1024 });
  const { cluster } = town.scenario;
  const pages = [1, 2, 3].map((id) => new SimulatedPage(cluster, id));
  town.run(2200); // The writers' next writes are due just after the fault.
  const from = town.now;
  for (const { statements } of pages) assert.is(statements.at(-1)?.text, 'leader 3 | Healthy');
  strike(town, cluster);
  town.run(recoveryMs);
  assert.equal([...cluster.violations, ...cluster.failures], []);

  const view = (await investigate(async (span) => town.pasts(span), { from: from - 1000, to: town.now }, town.now))!;
  const time = (at: number): string => ((Math.max(from, at) - from) / 1000).toFixed(1).padStart(6);
  const elected = town.scenario.leaderships().map(({ id, epoch }) => ({ leader: id, epoch }));
  const led = view.leaders.flatMap(({ leader, epoch }) => (leader === null ? [] : { leader, epoch }));
  assert.equal(led, elected.slice(-led.length), 'the history lists exactly the leaders that committed');
  return [
    `leaders: ${view.leaders.map((term) => `${term.leader ?? 'none'} from ${time(term.from).trim()}`).join(', ')}`,
    ...view.outages
      .toSorted(byHarm)
      .flatMap((outage, i) => [
        `outage ${i + 1}, ${outage.severity}: ${causeWords(outage.cause)} (${factsOf(outage)})`,
        `${time(outage.from)} lasted ${duration(outage.to - outage.from)}; ${JSON.stringify(outage.harm).replace(/[{"}]/g, '').replace(/[:,]/g, '$& ')}`,
        ...outage.details.map((one) => `${time(one.from)} ${sentence(one)}`),
      ]),
    ...view.incidents
      .filter((one) => !view.outages.some(({ details }) => details.includes(one)))
      .map((one) => `change: ${sentence(one)}`),
    ...pages.flatMap(({ statements }, i) => [
      `page of ${i + 1}`,
      ...statements.filter(({ at }) => at > from).map(({ at, text }) => `${time(at)} ${text}`),
    ]),
  ].join('\n');
}

const file = new URL('../../test/simulation/outages.txt', import.meta.url);
const Outages = suite('recorded outages');

for (const [i, [name, strike]] of Object.entries(outages).entries())
  Outages(name, async () => {
    const sections = readFileSync(file, 'utf8').trimEnd().split('\n\n');
    const recorded = `# ${name}\n${await record(strike)}`;
    if (process.env.REWRITE !== '1') return assert.fixture(recorded, sections[i] ?? '');
    sections[i] = recorded;
    writeFileSync(file, `${sections.slice(0, Object.keys(outages).length).join('\n\n')}\n`);
  });

Outages.run();
