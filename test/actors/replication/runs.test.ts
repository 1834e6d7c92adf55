/** A run is shorthand for its writes (R10e). The model's results carry over to runs only if a leader treats both alike. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { type EncodedWrite, partsOfRun } from '../../../protocol/formats/write.ts';
import { aRun } from '../../support/actorWorld.ts';
import { aLeader, done, e1, e2, type PipelineWorld, refused } from '../../support/pipelineWorld.ts';
import { SeededRandom } from '../../support/seededRandom.ts';

const Runs = suite('pipeline, runs of keys (R10e)');

function submit(world: PipelineWorld, ...writes: readonly EncodedWrite[]): void {
  world.receive({ type: 'write.submitted', epoch: e1, writes: writes.map((write) => ({ write, firstTry: 0 })) });
}
function settle(world: PipelineWorld): void {
  for (let round = 0; round < 12; round++) {
    world.turn();
    world.persist();
    world.ack(2, e1, world.log.last.index);
  }
}
const writesOf = (world: PipelineWorld) =>
  world.written.flatMap(({ batch }) => [...batch.writes()].map(({ write }) => write));
const textsOf = (world: PipelineWorld): string[] => writesOf(world).flatMap(({ contents }) => contents.map(String));

/** The id of each message, or the reason why it was refused. */
function answersTo(world: PipelineWorld, { tag, count }: EncodedWrite): (number | string | undefined)[] {
  const idOf = (n: number) => done(world).find((result) => result.n === n)?.firstId;
  const whole = idOf(tag.n);
  return Array.from({ length: count }, (_, i) => {
    const n = tag.n + 1 + i;
    return whole === undefined ? (idOf(n) ?? refused(world).find(({ ns }) => ns.includes(n))?.reason) : whole + i;
  });
}

Runs('a run of new keys is one write with one answer', () => {
  const world = aLeader();
  submit(world, aRun(1, 's', 98, ['a', 'b', 'c']));
  settle(world);
  assert.equal(
    writesOf(world).map(({ run }) => run),
    [{ session: 's', first: 98, count: 3 }],
  );
  assert.equal(
    done(world).map(({ n }) => n),
    [1],
  );
});

Runs('the log and the answers are the same as for single writes, however the runs overlap', () => {
  for (let seed = 0; seed < 40; seed++) {
    const random = new SeededRandom(`runs ${seed}`);
    const [mixed, single] = [aLeader(), aLeader()];
    const base = random.pick([1, 85, 985]);
    const runs = Array.from({ length: 8 }, (_, at) => {
      const [session, first] = [random.pick(['s', 's', 's:1']), base + random.int(30)];
      const texts = Array.from({ length: 1 + random.int(12) }, (_, i) =>
        random.chance(0.05) ? 'other' : `${session} ${first + i}`,
      );
      return aRun(100 * at + 1, session, first, texts);
    });
    for (const run of runs) {
      submit(mixed, ...(random.chance(0.8) ? [run] : partsOfRun(run)));
      submit(single, ...partsOfRun(run));
      if (random.chance(0.5)) mixed.persist();
      if (random.chance(0.3)) settle(mixed);
    }
    for (const world of [mixed, single]) settle(world);
    assert.equal(textsOf(mixed), textsOf(single), `seed ${seed}`);
    for (const run of runs) {
      assert.equal(answersTo(mixed, run), answersTo(single, run), `seed ${seed}`);
      assert.not.ok(answersTo(mixed, run).includes(undefined), `seed ${seed}`);
    }
  }
});

Runs('the parts of a split run wait for the next turn, and are refused with certainty if the leader steps down', () => {
  const world = aLeader();
  submit(world, aRun(1, 's', 1, ['a']));
  settle(world);
  submit(world, aRun(10, 's', 1, ['a', 'b']), aRun(20, 's', 3, ['c']));
  world.halt(e2);
  assert.equal(refused(world), [{ kind: 'forwardNo', ns: [11, 12, 20], certain: true, reason: 'notLeader' }]);
  assert.equal(textsOf(world), ['a']);
});

Runs('a run takes no more key digests than there is room for (R10c)', () => {
  const world = aLeader({ keyMemory: { volumes: 17, marks: 1, lastMs: 1000 } });
  const run = aRun(1, 's', 199, Array(102).fill('a'));
  submit(world, run);
  settle(world);
  assert.equal(answersTo(world, run), [1, 2, ...Array(100).fill('keysFull')]);
});

Runs.run();
