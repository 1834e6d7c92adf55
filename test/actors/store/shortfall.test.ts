/** A log whose newest segment was removed or cut is damaged, and no crash looks like that (R-D3). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { SaveOutcome } from '../../../actors/store/identityFile.ts';
import { recoverNode, type StartOutcome } from '../../../actors/store/startup.ts';
import type { WriteQueue } from '../../../actors/store/writeQueue.ts';
import { noFailpoints } from '../../support/actorWorld.ts';
import { aDiskWorld, BatchGenerator, call, smallSegments, writeGroup } from '../../support/logWorld.ts';
import { framesOf, type RecoveryFixture, segment } from '../../support/recoveryFixture.ts';

const Shortfall = suite('recovery: a log that has lost its end');

function start({ clock, platter, random, author }: RecoveryFixture): { queue: WriteQueue; said: string } {
  const lines: string[] = [];
  const log = { write: (_level: string, _event: string, message: string) => void lines.push(message) };
  const ports = { disk: platter.restart(), random, log, failpoints: noFailpoints };
  const sizes = { ...smallSegments, tailBytes: 0, keyMemory: { volumes: 1, marks: 1, lastMs: 1 } };
  const input = { nodeId: 1, voters: [1], memory: false, ...ports, ...sizes };
  const outcome = call<StartOutcome>(clock, (done) => recoverNode(input, done));
  if (outcome.kind === 'failed') throw new Error(outcome.reason);
  author.resume(outcome.queue.segments.last);
  return { queue: outcome.queue, said: lines.join() };
}

/** Writes until the log has passed this place. */
function fill({ clock, author }: RecoveryFixture, { segments }: WriteQueue, number: number, offset = 0): void {
  while (segments.segments < number || segments.extent.offset <= offset)
    assert.is(writeGroup(clock, segments, author.group(1, 1000)).kind, 'written');
}

/** A log that ends in its second segment. */
function aLog(offset = 0): RecoveryFixture & { queue: WriteQueue } {
  const world = { ...aDiskWorld(), author: new BatchGenerator() };
  const { queue } = start(world);
  fill(world, queue, 2, offset);
  return { ...world, queue };
}

const cut = ({ platter }: RecoveryFixture, number: number, bytes: number): void =>
  platter.put(segment(number), platter.content(segment(number)).subarray(0, bytes));

/** Expects this damage or none, and then a log that works. */
function expectStart(world: RecoveryFixture, damage: string | null): void {
  const { queue, said } = start(world);
  assert.is(queue.identity.damaged, damage !== null, said);
  if (damage) assert.match(said, new RegExp(`${segment(2)} ${damage}.*rescue`));
  const again = start(world);
  assert.is(again.said, 'the log is intact');
  fill(world, again.queue, 4);
  assert.is(start(world).said, 'the log is intact');
}

Shortfall('a removed or zeroed newest segment is damage as soon as its first write is reported', () => {
  const removed = aLog();
  removed.platter.wipe(segment(2));
  expectStart(removed, 'is missing');
  const zeroed = aLog();
  zeroed.platter.overwrite(segment(2), 0, Buffer.alloc(smallSegments.segmentBytes));
  expectStart(zeroed, 'lacks entries');
});

Shortfall('a cut that takes entries is damage, even between two frames', () => {
  const inFrames = framesOf(aLog(3000), 2).flatMap(({ offset }) => [offset, offset + 1, offset + 500]);
  for (const bytes of [0, 1, ...inFrames]) {
    const world = aLog(3000);
    cut(world, 2, bytes);
    expectStart(world, `has been cut to ${bytes} bytes`);
  }
});

Shortfall('a cut that takes only unused space is harmless', () => {
  for (const [number, bytes] of [
    [2, 14_001],
    [3, 0],
    [3, 500],
  ] as const) {
    const world = aLog(10_000);
    cut(world, number, bytes);
    expectStart(world, null);
  }
});

Shortfall('the folder of an older release has no extent, but still shows an empty file or half a frame', () => {
  for (const bytes of [0, 500, smallSegments.segmentBytes]) {
    const world = aLog();
    const { identityFile, identity } = world.queue;
    call<SaveOutcome>(world.clock, (done) => identityFile.save({ ...identity, extent: undefined }, done));
    cut(world, 2, bytes);
    expectStart(world, bytes < smallSegments.segmentBytes ? 'has been cut' : null);
  }
});

Shortfall('no crash looks like damage while segments roll or are shortened', () => {
  for (let seed = 0; seed < 10; seed++) {
    const world = { ...aDiskWorld(`shortfall ${seed}`), author: new BatchGenerator() };
    const { clock, platter, random, author } = world;
    for (let life = 0; life < 20; life++) {
      const { queue, said } = start(world);
      assert.not(queue.identity.damaged, `seed ${seed}: ${said}`);
      if (random.chance(0.5)) queue.segments.closeAfter(Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY);
      clock.advance(30);
      // These frames end near the end of a page, where a shortened file has no zeros left.
      queue.segments.write(author.group(1, 3700 + random.int(250)), author.end.index, () => {});
      clock.advance(random.between(0, 2));
      platter.crash(random.chance(0.5) ? 'power' : 'kill');
    }
  }
});

Shortfall.run();
