/** How a leader deduplicates writes by idempotency key (PROTOCOL §8, R24). */

import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { encodeBatch } from '../../../protocol/formats/batch.ts';
import { triedAt } from '../../../protocol/formats/frames.ts';
import { aBatch, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import {
  aLeader,
  anElected,
  done,
  e1,
  e2,
  forward,
  type PipelineWorld,
  refused,
  submit,
} from '../../support/pipelineWorld.ts';

const Keys = suite('pipeline, idempotency keys (§8)');

/** A leader that has committed one write with the key 'k'. */
function withKey(): PipelineWorld {
  const world = aLeader();
  submit(world, { n: 1, key: 'k', contents: ['a', 'b'] });
  world.persist();
  world.ack(2, e1, 3);
  world.forget();
  return world;
}
const twice = { key: 'k', contents: ['a', 'b'] };

Keys('a committed key returns the original answer and appends nothing', () => {
  const world = withKey();
  forward(world, 2, { ...twice, n: 5 });
  assert.equal(world.ear.framesOf('forwardOk', 2), [
    {
      kind: 'forwardOk',
      results: [{ n: 5, firstId: 1, firstLamport: 2, earlier: { origin: 1, seen: 0, physicalSeconds: 1.5 } }],
    },
  ]);
  assert.equal(world.written, []);
});

Keys('a key reused with another body or another number of messages is refused', () => {
  const world = withKey();
  submit(world, { ...twice, n: 5, body: 'other' });
  submit(world, { n: 6, key: 'k', contents: ['a'] });
  assert.equal(
    refused(world).map(({ reason, ns, certain }) => [reason, ns, certain]),
    [
      ['keyReused', [5], true],
      ['keyReused', [6], true],
    ],
  );
});

Keys('a duplicate of a write in flight joins it, and both are answered when it commits', () => {
  const world = aLeader();
  submit(world, { ...twice, n: 1 });
  forward(world, 2, { ...twice, n: 9 });
  world.persist();
  assert.is(world.written.length, 1);
  world.ack(2, e1, 3);
  assert.equal(
    done(world).map(({ n, firstId }) => [n, firstId]),
    [[1, 1]],
  );
  const results = world.ear.framesOf('forwardOk', 2).flatMap((frame) => frame.results);
  assert.equal(
    results.map(({ n, firstId, earlier }) => [n, firstId, earlier?.origin]),
    [[9, 1, 1]],
  );
});

Keys('duplicates within one batch are appended once', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  forward(world, 2, { ...twice, n: 8 });
  forward(world, 3, { ...twice, n: 9 });
  world.persist();
  assert.equal(
    world.written.map(({ batch }) => batch.count),
    [1, 2],
  );
});

Keys('a new leader knows the keys of the uncommitted entries that it inherited', () => {
  const first = aBatch(nothingBefore, e1, 'barrier');
  const keyed = aBatch(first, e1, [aWrite({ n: 1, origin: 2, ...twice })]);
  const world = anElected({ batches: [first, keyed], commit: 1 }, e(3, 1));
  submit(world, { ...twice, n: 4 }, e(3, 1));
  world.persist();
  assert.equal(
    world.written.map(({ batch }) => batch.type),
    ['barrier'],
  );
  world.ack(2, e(3, 1), 4);
  assert.equal(
    done(world).map(({ n, firstId, earlier }) => [n, firstId, earlier?.origin]),
    [[4, 1, 2]],
  );
});

Keys('a duplicate is appended itself if the write that it joined is dropped with its connection', () => {
  const world = aLeader();
  world.holdsStamps = true;
  forward(world, 2, { ...twice, n: 8 });
  world.holdsStamps = false;
  submit(world, { ...twice, n: 1 });
  submit(world, { n: 2 });
  world.disconnect(2);
  world.stamp();
  world.persist();
  world.persist();
  const tags = world.written.flatMap(({ batch }) =>
    [...batch.writes()].map(({ write }) => [write.tag.origin, write.tag.n]),
  );
  assert.equal(tags.sort(), [
    [1, 1],
    [1, 2],
  ]);
});

/** The next batch holds one write from node 3 and one from node 2, and awaits timestamps. Node 2 also duplicated 3's write. */
function withJoined(): PipelineWorld {
  const world = aLeader();
  submit(world, { n: 1 });
  forward(world, 3, { ...twice, n: 9 });
  forward(world, 2, { ...twice, n: 3 });
  forward(world, 2, { n: 5 });
  world.holdsStamps = true;
  world.persist();
  world.holdsStamps = false;
  return world;
}
const tagsIn = (world: PipelineWorld): readonly (readonly [origin: number, n: number])[] =>
  world.written.flatMap(({ batch }) => [...batch.writes()].map(({ write: { tag } }) => [tag.origin, tag.n] as const));

Keys('a duplicate takes the place of a dropped write, before the later writes of its own origin (R24)', () => {
  const world = withJoined();
  world.disconnect(3);
  world.stamp();
  world.persist();
  world.persist();
  assert.equal(tagsIn(world), [
    [1, 1],
    [2, 3],
    [2, 5],
  ]);
  world.disconnect(2);
  world.connect(2, 1, 22);
  assert.is(world.ear.framesOf('greeted', 2).at(-1)?.appended, 5);
});

Keys('a duplicate whose own connection has closed is not appended later (R24)', () => {
  const world = withJoined();
  world.disconnect(2);
  world.connect(2, 1, 22);
  assert.is(world.ear.framesOf('greeted', 2).at(-1)?.appended, 0);
  world.disconnect(3);
  world.stamp();
  world.persist();
  world.persist();
  assert.equal(tagsIn(world), [[1, 1]]);
});

/** A leader that has committed these keys. It remembers keys for one second, and accepts a burst of two. */
function withFewKeys(...keys: readonly string[]): PipelineWorld {
  const world = aLeader({ keyMemory: { volumes: 17, marks: 1, lastMs: 1000 } });
  for (const [i, key] of keys.entries()) write(world, i + 1, key);
  world.forget();
  return world;
}
function write(world: PipelineWorld, n: number, key?: string, firstTry = 0): void {
  submit(world, { n, ...(key !== undefined && { key }) }, e1, firstTry);
  world.persist();
  world.ack(2, e1, world.log.last.index);
}
const reasons = (world: PipelineWorld) => refused(world).map(({ reason, certain }) => [reason, certain]);

Keys('new keys are refused for a while when the table could not remember them for long enough (R10c)', () => {
  const world = withFewKeys('a', 'b');
  write(world, 3, 'c');
  assert.equal(reasons(world), [['keysFull', true]]);
  write(world, 4);
  write(world, 5, 'a');
  assert.equal(
    done(world).map(({ n, earlier }) => [n, earlier === null]),
    [
      [4, true],
      [5, false],
    ],
    'what has no key, or a known one, passes',
  );
  world.turn(100);
  write(world, 6, 'c');
  assert.is(done(world).at(-1)?.n, 6);
});

Keys('a key that may have been evicted since its first try is refused as unknown (R10d)', () => {
  const world = withFewKeys();
  for (let i = 1; i <= 18; i++) {
    world.turn(100);
    write(world, i, `key ${i} x`);
  }
  world.turn(100);
  const { floor } = world.pipeline.core.keys;
  assert.is(floor.index, 2, 'of the first key');
  world.forget();
  write(world, 30, 'key 1 x', floor.index - 1);
  write(world, 31, 'key 1 x', triedAt(floor.lamport - 1));
  assert.equal(reasons(world), [
    ['keyExpired', false],
    ['keyExpired', false],
  ]);
  write(world, 32, 'key 2 x', triedAt(floor.lamport - 1));
  assert.is(done(world).at(-1)?.earlier?.seen, 0, 'what is known is told however long ago it was');
  write(world, 33, 'new', triedAt(floor.lamport));
  assert.is(done(world).at(-1)?.earlier, null);
});

Keys('a key that a trim on full disks has dropped early is refused as unknown, until it is old', () => {
  const world = withFewKeys('dropped');
  const { keys, log } = world.pipeline.core;
  world.beat();
  const floor = { index: log.commit, lamport: log.commitLamport };
  const header = {
    epoch: e1,
    type: 'keys',
    baseIndex: floor.index + 1,
    baseLamport: floor.lamport + 1,
    firstId: 2,
    count: 1,
  } as const;
  keys.commit(encodeBatch(header, [], { memory: { ...keys.remembered(e1), floor }, batches: [] }));
  // The client gives no time, so the write seems to be tried for the first time.
  write(world, 2, 'dropped', log.commit);
  write(world, 3, 'new', log.commit);
  assert.equal([reasons(world), done(world).map(({ n }) => n)], [[['keyExpired', false]], [3]]);
  world.turn(100);
  world.beat();
  world.turn(1000);
  write(world, 4, 'dropped', log.commit);
  assert.is(done(world).at(-1)?.n, 4);
});

Keys('the original write is read from disk if it has left memory, once for all duplicates', () => {
  const world = aLeader({ tailBytes: 0 });
  submit(world, { n: 1, key: 'k 1' });
  submit(world, { n: 2 });
  world.persist();
  world.ack(2, e1, 2);
  const [batch] = world.written.map((written) => written.batch);
  world.persist();
  world.ack(2, e1, 3);
  world.forget();
  submit(world, { n: 5, key: 'k 1' });
  forward(world, 2, { n: 6, key: 'k 1' });
  forward(world, 3, { n: 7, key: 'k 1', body: 'other' });
  assert.equal([done(world), refused(world)], [[], []]);
  const reads = world.ear.named('writer', 'log.read');
  assert.equal(
    reads.map(({ after }) => after),
    [1],
  );
  reads[0]?.reply([batch as Batch]);
  world.persist();
  assert.equal(
    done(world).map(({ n, firstId }) => [n, firstId]),
    [[5, 1]],
  );
  assert.equal(
    world.ear.framesOf('forwardOk', 2).flatMap(({ results }) => results.map(({ n, firstId }) => [n, firstId])),
    [[6, 1]],
  );
  assert.equal(
    world.ear.framesOf('forwardNo', 3).map(({ ns, reason }) => [ns, reason]),
    [[[7], 'keyReused']],
  );
});

Keys('a duplicate that awaits a disk read is refused with certainty when the leader steps down', () => {
  const world = aLeader({ tailBytes: 0 });
  for (const n of [1, 2]) write(world, n, `k ${n}`);
  world.forget();
  submit(world, { n: 5, key: 'k 1' });
  world.halt(e2);
  assert.equal(reasons(world), [['notLeader', true]]);
});

Keys('duplicates that joined another write are refused with certainty when the leader steps down', () => {
  const world = aLeader();
  submit(world, { ...twice, n: 1 });
  world.persist();
  forward(world, 2, { ...twice, n: 9 });
  world.halt(e2);
  assert.equal(
    world.ear.framesOf('forwardNo', 2).map(({ ns, certain }) => [ns, certain]),
    [[[9], true]],
  );
  assert.equal(refused(world), []);
});

Keys.run();
