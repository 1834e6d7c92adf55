/** Replication pacing: which followers get a batch immediately, and when a leader lets the next batch fill up. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { NodeId } from '../../../actors/protocol/epoch.ts';
import { aWrite } from '../../support/actorWorld.ts';
import { aLeader, done, e1, forward, type PipelineWorld, submit } from '../../support/pipelineWorld.ts';

const Pacing = suite('pacing a stream of writes');

function commit(world: PipelineWorld, by: readonly NodeId[]): void {
  world.persist();
  for (const peer of by) world.ack(peer, e1, world.log.last.index);
}
/** Twenty writes at the leader, each acknowledged by the `quick` ones. */
function aStream({ voters = [1, 2, 3], quick = [2], rttMs = 0.1, pauseMs = 0.5 } = {}): PipelineWorld {
  const world = aLeader({ voters });
  world.measure(rttMs);
  for (let n = 1; n <= 20; n++) {
    submit(world, { n });
    commit(world, quick);
    world.turn(pauseMs);
  }
  world.forget();
  return world;
}
/** The followers whose latest frame may be delayed. */
const spared = (world: PipelineWorld): NodeId[] =>
  world.others.filter((peer) => world.ear.framesOf('append', peer).at(-1)?.holdMs);
function sparedNext(world: PipelineWorld): NodeId[] {
  submit(world, { n: 100 });
  return spared(world);
}

Pacing('only the fastest majority gets a batch immediately', () => {
  assert.equal(sparedNext(aStream()), [3]);
  assert.equal(sparedNext(aStream({ quick: [3] })), [2]);
  assert.equal(sparedNext(aStream({ voters: [1, 2, 3, 4, 5], quick: [3, 5] })), [2, 4]);
});

Pacing('nothing is delayed when there are pauses between the writes', () => {
  assert.equal(sparedNext(aStream({ pauseMs: 2 })), []);
});

Pacing('with many clients, the gaps may be longer and frames are delayed for longer', () => {
  const world = aLeader();
  for (let batch = 0; batch < 40; batch++) {
    const writes = Array.from({ length: 100 }, (_, i) => ({ write: aWrite({ n: 100 * batch + i + 1 }), firstTry: 0 }));
    world.receive({ type: 'write.submitted', epoch: e1, writes });
    commit(world, [2]);
    if (batch % 4 === 0) world.ack(3, e1, world.log.last.index - 100);
    world.turn(4);
  }
  assert.is(world.ear.framesOf('append', 3).at(-1)?.holdMs, 15);
  world.turn(9);
  assert.is(world.ear.framesOf('append', 3).at(-1)?.commit, world.log.last.index);
});

Pacing('a follower that forwarded a write gets the batch immediately, however slow it is', () => {
  const world = aStream();
  forward(world, 3, { n: 1 });
  assert.equal(spared(world), [2]);
});

Pacing('the other follower takes over when the fast one stalls or disconnects', () => {
  const stalled = aStream();
  submit(stalled, { n: 21 });
  commit(stalled, [3]);
  assert.equal(sparedNext(stalled), [2]);
  const gone = aStream();
  gone.disconnect(2);
  assert.equal(sparedNext(gone), []);
});

Pacing('when the stream ends, all followers get the commit index, which flushes the delayed frames', () => {
  const world = aStream();
  world.turn(3);
  const news = world.ear.framesOf('append', 3).map(({ commit, holdMs }) => [commit, holdMs]);
  assert.equal(news, [[world.log.last.index, 0]]);
  assert.equal(sparedNext(world), []);
});

Pacing('nothing that a linearizable read needs is delayed', () => {
  const world = aStream();
  const frame = { kind: 'readIndex', nonce: 1, epoch: e1 } as const;
  world.receive({ type: 'readIndex.received', peer: 3, connection: 1, frame });
  assert.is(world.ear.framesOf('append', 3)[0]?.commit, world.log.commit);
  assert.is(world.ear.framesOf('readIndexOk', 3)[0]?.index, world.log.commit);
});

Pacing('writes wait for the previous commit only if the round trip is short', () => {
  const sizes = (rttMs: number): number[] => {
    const world = aStream({ rttMs });
    for (const n of [21, 22, 23]) {
      submit(world, { n });
      world.persist();
    }
    commit(world, [2]);
    return world.written.map(({ batch }) => batch.count);
  };
  assert.equal(sizes(0.1), [1, 2]);
  assert.equal(sizes(2), [1, 1, 1]);
});

Pacing('the commit index is piggybacked on the next batch, or sent immediately after a pause (R8)', () => {
  const world = aLeader();
  const told = () => world.ear.framesOf('append', 2).map(({ commit, batch }) => [commit, batch?.endIndex ?? null]);
  const write = (n: number) => {
    submit(world, { n });
    world.persist();
  };
  world.measure(0.1);
  world.turn(10);
  submit(world, { n: 1 });
  world.forget();
  world.persist();
  world.ack(2, e1, 2);
  assert.equal(told(), [[2, null]], 'nothing else was to come soon');

  write(2);
  world.forget();
  world.ack(2, e1, 3);
  assert.is(done(world).length, 1);
  assert.equal(told(), []);
  write(3);
  assert.equal(told(), [[3, 4]], 'one frame for both');

  world.forget();
  world.turn(0.5);
  world.ack(2, e1, 4);
  world.turn(0.75);
  assert.equal(told(), [], 'a timer set for an earlier commit is too early for this one');
  world.turn(0.25);
  assert.equal(told(), [[4, null]], 'no batch came');

  submit(world, { n: 4 });
  world.forget();
  world.persist();
  world.ack(2, e1, 5);
  assert.equal(told(), [[5, null]], 'its writer may have waited for the last news');
});

Pacing.run();
