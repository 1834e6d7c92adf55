/** The simulator's own bookkeeping of disks and machines: it must raise no false alarm, and must not miss a real one. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import type { Index, NodeId } from '../../protocol/epoch.ts';
import { isSummary } from '../support/crashDisk.ts';
import { PlatterAudit } from '../support/platterAudit.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, calm, errorOf, serves } from '../support/scenes.ts';
import { SeededRandom } from '../support/seededRandom.ts';
import { slow } from '../support/seeds.ts';
import { type FaultContext, faults } from './faults.ts';
import { runSimulation } from './run.ts';

const Harness = suite('simulation harness');

/** Node 1 is down. Its log has several segments with summaries, and a bit in the second one has flipped. */
function hiddenRot(): Scenario {
  const scenario = Scenario.up({ segmentBytes: 8192, tailBytes: 4096, timing: calm });
  const { cluster } = scenario;
  for (let i = 0; i < 60; i++) {
    const told = scenario.writeText(3, [`entry ${i} ${'x'.repeat(600)}`]);
    cluster.runUntil(() => told.answer !== null);
  }
  assert.ok(cluster.runUntil(() => summariesOf(scenario).length >= 4));
  scenario.run(100);
  cluster.kill(1);
  cluster.disk(1).flip(segmentName(2), 1500);
  return scenario;
}
const summariesOf = ({ cluster }: Scenario): readonly string[] => cluster.disk(1).names.filter(isSummary);

/** Starts a machine, and commits a write that needs its acknowledgement. */
function startAndAcknowledge(scenario: Scenario, machine: NodeId): void {
  scenario.cluster.kill(2);
  scenario.cluster.start(machine);
  serves(scenario, machine);
  assert.is(scenario.written(3).kind, 'done');
}

/** Lets faults strike node 1. What they schedule is collected in `delayed`, so the test decides when it happens. */
function placeIn({ cluster }: Scenario): FaultContext & { readonly delayed: (() => void)[] } {
  const delayed: (() => void)[] = [];
  return {
    cluster,
    random: new SeededRandom(1),
    fragile: [1],
    hasStreams: false,
    rotten: new Set(),
    wiped: new Set(),
    replaced: new Map(),
    failing: new Set(),
    held: new Set(),
    delayed,
    later: (_, act) => delayed.push(act),
    start: (id) => cluster.start(id),
    cut: () => assert.unreachable(),
    clog: () => assert.unreachable(),
    fill: () => assert.unreachable(),
    order: () => null,
  };
}

Harness('lets a node start from summaries over a rotten segment, and heal once it has found the rot', () => {
  const scenario = hiddenRot();
  const { cluster } = scenario;
  startAndAcknowledge(scenario, 1);
  assert.is(errorOf(scenario, 1), null);
  assert.is(cluster.startsOverRot, 1);

  assert.ok(cluster.runUntil(() => scenario.lines('log_damaged').length > 0));
  cluster.kill(1);
  cluster.start(1);
  serves(scenario, 1);
  assert.is(errorOf(scenario, 1), 'DAMAGED');
  assert.is(cluster.startsOverRot, 1);
  assertAgrees(scenario, 'healed');
});

Harness('stops a node whose read meets hidden rot, without an answer that says the messages are gone', () => {
  const scenario = hiddenRot();
  const { cluster } = scenario;
  cluster.start(1);
  serves(scenario, 1);
  const answers: unknown[] = [];
  for (let afterId = 0; afterId < 30; afterId++)
    cluster.readHistory(1, { type: 'messages.read', afterId, maxBytes: 1, reply: (read) => answers.push(read) });
  assert.ok(cluster.runUntil(() => !cluster.isUp(1)));
  assert.match(cluster.failures.at(-1)?.reason ?? '', 'the log cannot be read');
  assert.ok(answers.length > 0 && answers.every((read) => Array.isArray(read) && read.length > 0));
});

Harness('follows a node that finds the rot at once, because the summary has rotted too', () => {
  const scenario = hiddenRot();
  const { cluster } = scenario;
  for (const name of summariesOf(scenario)) cluster.disk(1).flip(name, 20);
  cluster.start(1);
  serves(scenario, 1);
  assert.is(errorOf(scenario, 1), 'DAMAGED');
  assert.is(cluster.startsOverRot, 0);
  assertAgrees(scenario, 'healed');
});

Harness('ends the audited log at rot that no summary hides', () => {
  const scenario = hiddenRot();
  const disk = scenario.cluster.disk(1);
  const auditedEnd = (): Index => {
    const ends: Index[] = [];
    new PlatterAudit(disk, disk, { wrote: ({ endIndex }) => ends.push(endIndex), began() {}, lost() {} }).look();
    return Math.max(...ends);
  };
  assert.is(auditedEnd(), scenario.cluster.node(3).facade.status().lastIndex);
  disk.wipe(summariesOf(scenario)[1] as string);
  assert.ok(auditedEnd() < 20, `the audit reached entry ${auditedEnd()}`);
});

Harness('accepts the acknowledgements of a copied disk whose rot a summary hides', () => {
  const scenario = hiddenRot();
  startAndAcknowledge(scenario, scenario.cluster.copy(1));
  assert.equal(scenario.cluster.violations, []);
});

Harness('expects a found disk to fail on the rot that it had when it was lost', () => {
  const place = placeIn(hiddenRot());
  place.rotten.add(1);
  faults.found(place);
  assert.ok(place.rotten.has(place.replaced.get(1) as NodeId));
});

Harness('starts only the second found disk of a node if a rescue has lost the first', () => {
  const scenario = Scenario.up({ timing: calm });
  const { cluster } = scenario;
  const place = placeIn(scenario);
  const loseDisk = (): NodeId => {
    assert.ok(cluster.runUntil(() => cluster.invariants.highestEpochSent(1) > 0));
    assert.ok(faults.found(place));
    return place.replaced.get(1) as NodeId;
  };
  const first = loseDisk();
  assert.match(faults.rescue(place) ?? '', /its log is rescued/);
  cluster.start(1);
  const second = loseDisk();

  for (const act of place.delayed) act();
  scenario.run(3000);
  assert.equal([cluster.isUp(first), cluster.isUp(second)], [false, true]);
  assert.equal(cluster.violations, []);
});

slow(Harness)('has random runs in which nodes start from summaries over a rotten segment', () => {
  let starts = 0;
  for (let seed = 1; seed <= 20 && starts === 0; seed++) {
    const { broken, counts } = runSimulation({ seed, nodes: 3, safetyMs: 10_000, faults: ['rot'] });
    assert.equal(broken, [], `seed ${seed}`);
    starts += counts.startsOverRot;
  }
  assert.ok(starts > 0);
});

Harness.run();
