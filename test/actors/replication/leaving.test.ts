/** Why a leader's pipeline gives up the role: for a leadership transfer (R17), or because it makes no progress (R23). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { aLeader, e1, type PipelineWorld, submit, timing } from '../../support/pipelineWorld.ts';

const Draining = suite('pipeline, draining (R17)');

const drained = (world: PipelineWorld): number => world.ear.named('election', 'office.drained').length;

Draining('stops appending, and reports when everything is committed and the successor has it', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.receive({ type: 'office.draining', peer: 3 });
  submit(world, { n: 2 });
  world.persist();
  assert.is(world.written.length, 1);
  world.ack(2, e1, 2);
  assert.is(drained(world), 0, 'the successor lacks the last one');
  world.ack(3, e1, 2);
  assert.equal(world.ear.named('election', 'office.drained'), [{ type: 'office.drained', epoch: e1, peer: 3 }]);
  world.ack(3, e1, 2);
  assert.is(drained(world), 1, 'once');
});

Draining('reports immediately if nothing is in flight, but not while a batch is being built', () => {
  const idle = aLeader();
  idle.receive({ type: 'office.draining', peer: 3 });
  assert.is(drained(idle), 1);
  const busy = aLeader();
  busy.holdsStamps = true;
  submit(busy, { n: 1 });
  busy.receive({ type: 'office.draining', peer: 3 });
  assert.is(drained(busy), 0);
});

Draining('resumes where it stopped when the leadership transfer fails', () => {
  const world = aLeader();
  world.receive({ type: 'office.draining', peer: 3 });
  submit(world, { n: 2 });
  assert.equal(world.written, []);
  world.receive({ type: 'office.resumed' });
  assert.equal(
    world.written.map(({ batch }) => batch.epoch),
    [e1],
  );
});

Draining('a peer counts as caught up while it has everything that the log held two heartbeats ago', () => {
  const world = aLeader();
  const near = () => world.ear.named('election', 'peer.near').map(({ peer, near: is }) => [peer, is]);
  world.beat();
  assert.equal(near(), [
    [2, true],
    [3, true],
  ]);
  submit(world, { n: 1 });
  world.ack(2, e1, 2);
  for (let i = 0; i < 4; i++) {
    world.clock.advance(timing.heartbeatMs);
    world.beat();
  }
  assert.equal(near().slice(2), [[3, false]]);
  world.disconnect(2);
  assert.equal(near().slice(3), [[2, false]]);
});

Draining.run();

const Grey = suite('pipeline: a leader that makes no progress (R23)');

const stuck = (world: PipelineWorld): number => world.ear.named('election', 'office.stuck').length;

Grey('is not stuck just because a write follows a long silence', () => {
  const world = aLeader();
  world.clock.advance(100 * timing.suspectMs);
  submit(world, { n: 1 });
  world.clock.advance(1);
  world.beat();
  assert.is(stuck(world), 0);
});

Grey('is stuck if nothing is acknowledged for 4·TS although a majority answers pings', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.persist();
  world.clock.advance(4 * timing.suspectMs);
  world.beat();
  assert.is(stuck(world), 0);
  world.clock.advance(1);
  world.beat(false);
  assert.is(stuck(world), 0, 'without a majority it is R16’s business');
  world.beat();
  assert.is(stuck(world), 1);
});

Grey('is not stuck while a follower that the majority needs is catching up', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.persist();
  for (let i = 0; i < 10; i++) {
    world.clock.advance(timing.suspectMs);
    world.ack(2, e1, 1);
    world.beat();
  }
  assert.is(stuck(world), 0);
});

Grey('is stuck if its own fsync has been pending for a second', () => {
  const world = aLeader();
  submit(world, { n: 1 });
  world.ack(2, e1, 2);
  world.ack(3, e1, 2);
  world.clock.advance(1001);
  world.beat();
  assert.is(stuck(world), 1);
});

Grey('does not blame its disk for a pause of its own that is shorter than a long suspicion timeout', () => {
  const suspectMs = 5_000;
  const world = aLeader();
  submit(world, { n: 1 });
  world.beat(true, suspectMs);
  world.clock.advance(1_500);
  world.beat(true, suspectMs);
  assert.is(stuck(world), 0);
  for (let ms = 0; ms <= 1_000; ms += timing.heartbeatMs) {
    world.clock.advance(timing.heartbeatMs);
    world.beat(true, suspectMs);
  }
  assert.is(stuck(world), 1, 'the disk has now been silent for a second');
});

Grey.run();
