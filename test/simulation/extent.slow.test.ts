/** A running node saves its log's extent in the background, so that a lost end counts as damage after a crash too (R-D3). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { segmentName } from '../../actors/store/segments/segmentFiles.ts';
import { findFrames } from '../../protocol/formats/record.ts';
import { Scenario } from '../support/scenario.ts';
import { assertAgrees, doneOf, errorOf, serves } from '../support/scenes.ts';
import { seeds } from '../support/seeds.ts';

const Extent = suite('the extent of a running log');

function aLoneNode(seed = 1): Scenario {
  const scenario = Scenario.up({ voters: [1], segmentBytes: 8 * 1024 * 1024, seed });
  scenario.run(5000);
  return scenario;
}
const identityWrites = ({ cluster }: Scenario): number =>
  Math.max(...cluster.slots(1).map((slot) => slot?.sequence ?? 0));

/** Kills node 1, zeroes the second half of what it has written, and starts it again. */
function loseHalf(scenario: Scenario): void {
  const { cluster } = scenario;
  cluster.kill(1);
  const content = cluster.disk(1).content(segmentName(1));
  const frames = [...findFrames(content, { segment: 1, offset: 0 })];
  const offset = frames[frames.length >> 1]?.offset ?? 0;
  cluster.disk(1).overwrite(segmentName(1), offset, Buffer.alloc(content.length - offset));
  cluster.start(1);
  serves(scenario, 1);
}

Extent('shows that an idle node has lost its end, and costs nothing once it is saved', () => {
  const scenario = aLoneNode();
  for (let i = 0; i < 20; i++) doneOf(scenario.written(1));
  scenario.run(5000);
  const writes = identityWrites(scenario);
  scenario.run(60_000);
  assert.is(identityWrites(scenario), writes);
  loseHalf(scenario);
  assert.is(errorOf(scenario, 1), 'DAMAGED');
});

Extent('shows that a busy node has lost its end, at the cost of a write every two seconds', () => {
  const scenario = aLoneNode();
  const writes = identityWrites(scenario);
  scenario.writeAlways(50);
  scenario.run(20_000);
  assert.ok(identityWrites(scenario) - writes <= 10);
  loseHalf(scenario);
  assert.is(errorOf(scenario, 1), 'DAMAGED');
});

Extent('lets a follower fetch its lost end before it votes again', () => {
  const scenario = Scenario.up();
  for (let i = 0; i < 20; i++) doneOf(scenario.written(3));
  scenario.run(5000);
  loseHalf(scenario);
  assert.is(scenario.lines('log_damaged').length, 1);
  assertAgrees(scenario, 'healed');
});

Extent('delays no write on a slow disk, and takes at most a hundredth of its writes while it is busy', () => {
  const scenario = aLoneNode();
  const writeMs = 400;
  scenario.cluster.disk(1).faults.slowFsyncMs = writeMs;
  const writes = identityWrites(scenario);
  for (let i = 0; i < 300; i++) {
    const since = scenario.now;
    doneOf(scenario.written(1));
    assert.ok(scenario.now - since < 1.1 * writeMs, `write ${i} took ${scenario.now - since} ms`);
  }
  const whileBusy = identityWrites(scenario) - writes;
  assert.ok(whileBusy > 0 && whileBusy <= 3, `${whileBusy} writes`);
  scenario.run(7000);
  assert.ok(identityWrites(scenario) - writes > whileBusy, 'it is saved once the log is idle');
});

Extent('survives a power cut in the middle of its write', () => {
  for (const seed of seeds(8)) {
    const scenario = aLoneNode(seed);
    const { cluster } = scenario;
    for (let life = 0; life < 5; life++) {
      doneOf(scenario.written(1));
      scenario.waitFor(() => cluster.disk(1).isWriting('identity'), 5000, 'the extent is not saved');
      cluster.crash(1);
      cluster.start(1);
      assert.is(cluster.settleLeader(1), 1);
    }
    assert.equal(scenario.lines('log_damaged'), []);
    assertAgrees(scenario, `seed ${seed}`);
  }
});

Extent.run();
