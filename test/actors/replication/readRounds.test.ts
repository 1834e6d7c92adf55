/** Linearizable reads by read index (PROTOCOL §6, R6, R11). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { e } from '../../support/actorWorld.ts';
import { aLeader, anElected, aPing, e1, e2, PipelineWorld, submit } from '../../support/pipelineWorld.ts';

const Reads = suite('pipeline, linearizable reads (§6)');

const confirmed = (world: PipelineWorld) =>
  world.ear.named('sessions', 'readIndex.confirmed').map(({ nonce, index }) => [nonce, index]);
const read = (world: PipelineWorld, nonce: number): void =>
  world.receive({ type: 'readIndex.wanted', nonce, leader: 1 });
const confirm = (world: PipelineWorld, peer: number, confirmRound: number, confirmEpoch = e1): void =>
  world.receive({ type: 'ping.noted', peer, ping: aPing({ confirmEpoch, confirmRound }), rttMs: -1 });

Reads('a read needs a majority to confirm a round that began after it arrived', () => {
  const world = aLeader({ voters: [1, 2, 3, 4, 5] });
  confirm(world, 2, 0);
  read(world, 1);
  assert.is(world.ear.framesOf('append', 2)[0]?.readRound, 1);
  confirm(world, 2, 0);
  confirm(world, 3, 0);
  assert.equal(confirmed(world), [], 'by nothing from before');
  confirm(world, 2, 1);
  confirm(world, 2, 1);
  assert.equal(confirmed(world), [], 'two times one is not two');
  confirm(world, 3, 1, e(0, 1));
  assert.equal(confirmed(world), [], 'by nobody of another epoch');
  world.ack(4, e1, 1, { readRound: 1 });
  assert.equal(confirmed(world), [[1, 1]]);
});

Reads('a read gets the commit index at the time of its arrival', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.persist();
  world.ack(2, e1, 2);
  read(world, 1);
  submit(world, { n: 2 });
  world.persist();
  world.ack(2, e1, 3);
  confirm(world, 3, 1);
  assert.equal(confirmed(world), [[1, 2]]);
});

const nonces = (world: PipelineWorld) => confirmed(world).map(([nonce]) => nonce);

Reads('reads that arrive during a round share the next one', () => {
  const world = aLeader();
  for (const nonce of [1, 2, 3]) read(world, nonce);
  assert.is(world.ear.framesOf('append', 2).length, 1);
  confirm(world, 2, 1);
  assert.equal(nonces(world), [1]);
  assert.is(world.ear.framesOf('append', 2).at(-1)?.readRound, 2);
  confirm(world, 2, 1);
  assert.equal(nonces(world), [1]);
  confirm(world, 3, 2);
  assert.equal(nonces(world), [1, 2, 3]);
});

Reads('a new round starts while a slow one is pending, and also confirms the earlier ones', () => {
  const world = aLeader({ voters: [1, 2, 3, 4, 5] });
  for (const nonce of [1, 2, 3]) {
    read(world, nonce);
    world.turn(50);
  }
  assert.equal(
    world.ear.framesOf('append', 2).map(({ readRound }) => readRound),
    [1, 2, 3],
  );
  confirm(world, 2, 2);
  confirm(world, 3, 1);
  assert.equal(nonces(world), [1], 'a majority has named the first round only');
  confirm(world, 4, 3);
  assert.equal(nonces(world), [1, 2]);
  confirm(world, 2, 3);
  assert.equal(nonces(world), [1, 2, 3]);
});

Reads('a learner does not confirm a read (R-D3)', () => {
  const world = aLeader();
  world.ack(2, e1, 1, { learner: true });
  read(world, 1);
  world.ack(2, e1, 1, { learner: true, readRound: 1 });
  confirm(world, 2, 1);
  assert.equal(confirmed(world), []);
  confirm(world, 3, 1);
  assert.is(confirmed(world).length, 1);
});

Reads('a read is refused before the barrier is committed (R6), and by a node that does not lead', () => {
  const elected = anElected();
  read(elected, 1);
  const follower = new PipelineWorld({ self: 3 });
  follower.receive({ type: 'readIndex.wanted', nonce: 2, leader: 3 });
  for (const [world, nonce] of [
    [elected, 1],
    [follower, 2],
  ] as const)
    assert.equal(world.ear.named('sessions', 'readIndex.refused'), [{ type: 'readIndex.refused', nonce }]);
});

Reads('the request of a follower confirms its own read if it and the leader are a majority (R6a)', () => {
  const ask = (world: PipelineWorld, nonce: number, epoch: number | null): void =>
    world.receive({ type: 'readIndex.received', peer: 3, connection: 1, frame: { kind: 'readIndex', nonce, epoch } });
  const answered = (world: PipelineWorld): number[] => world.ear.framesOf('readIndexOk', 3).map(({ nonce }) => nonce);
  const three = aLeader();
  for (const [nonce, epoch] of [null, e2, e1].entries()) ask(three, nonce, epoch);
  assert.equal(answered(three), [2], 'only by its own epoch');
  const five = aLeader({ voters: [1, 2, 3, 4, 5] });
  ask(five, 1, e1);
  assert.equal(answered(five), []);
});

Reads('a follower asks its leader for the read index, and includes its promised epoch', () => {
  const asked = (world: PipelineWorld) => world.ear.framesOf('readIndex', 1).map(({ epoch }) => epoch);
  const follower = new PipelineWorld({ self: 3 });
  follower.receive({ type: 'readIndex.wanted', nonce: 1, leader: 1 });
  assert.equal(asked(follower), [null], 'it follows nobody yet');
  follower.follow(e1);
  follower.receive({ type: 'readIndex.wanted', nonce: 2, leader: 1 });
  assert.equal(asked(follower), [null, e1]);
});

Reads('pending reads fail when the leader steps down', () => {
  const world = aLeader();
  read(world, 1);
  world.receive({
    type: 'readIndex.received',
    peer: 3,
    connection: 1,
    frame: { kind: 'readIndex', nonce: 9, epoch: null },
  });
  world.halt(e2);
  assert.is(world.ear.named('sessions', 'readIndex.refused').length, 1);
  assert.equal(world.ear.framesOf('readIndexNo', 3), [{ kind: 'readIndexNo', nonce: 9 }]);
  confirm(world, 2, 1);
  assert.equal(confirmed(world), []);
});

Reads('the read of a peer is answered with its nonce and the epoch', () => {
  const world = aLeader();
  world.receive({
    type: 'readIndex.received',
    peer: 3,
    connection: 1,
    frame: { kind: 'readIndex', nonce: 44, epoch: null },
  });
  confirm(world, 2, 1);
  assert.equal(world.ear.framesOf('readIndexOk', 3), [{ kind: 'readIndexOk', nonce: 44, epoch: e1, index: 1 }]);
});

Reads('a single node is its own majority', () => {
  const world = aLeader({ voters: [1] });
  read(world, 1);
  assert.equal(confirmed(world), [[1, 1]]);
});

Reads('only committed messages are returned (R11)', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.persist();
  let shown: readonly Batch[] | null = null;
  const ask = (): void =>
    world.receive({
      type: 'messages.read',
      afterId: 0,
      maxBytes: 1000,
      reply: (batches) => {
        shown = batches;
      },
    });
  ask();
  assert.equal(shown, []);
  world.ack(2, e1, 2);
  ask();
  assert.is((shown as unknown as readonly Batch[]).length, 1);
});

Reads.run();
