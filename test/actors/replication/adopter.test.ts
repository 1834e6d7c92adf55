/** The pipeline of an elected candidate that first adopts the best log (R5). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { start } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { aBatch, aLogOf, at, aWrite, e } from '../../support/actorWorld.ts';
import { e1, PipelineWorld } from '../../support/pipelineWorld.ts';

const Adopting = suite('pipeline, adopting (R5)');

const donorLog = aLogOf([e1, 0], [e1, 1], [e(2, 3), 0], [e(2, 3), 2]);
const target = at(e(2, 3), 5);
const mine = e(4, 1);

/** Node 1 has won the epoch `mine`, and node 3 has the best log. */
function anAdopter(batches = aLogOf([e1, 0], [e1, 1], [e1, 2])): PipelineWorld {
  const world = new PipelineWorld({ self: 1, batches, commit: 1 });
  world.halt(mine);
  world.forget();
  world.receive({ type: 'office.adopting', epoch: mine, donor: 3, target });
  return world;
}
const asked = (world: PipelineWorld) => world.ear.framesOf('fetch', 3).map(({ after }) => after);
const data = (world: PipelineWorld, batch: Batch, more = false, epoch = mine): void => {
  const after = at(donorLog.find(({ endIndex }) => endIndex === batch.baseIndex - 1)?.epoch ?? 0, batch.baseIndex - 1);
  world.receive({ type: 'data.received', peer: 3, connection: 1, frame: { kind: 'data', epoch, after, more, batch } });
};

Adopting('fetches after the point where the logs may agree, and again from the donor’s hint', () => {
  const world = anAdopter();
  assert.equal(asked(world), [at(e1, 4)]);
  world.receive({
    type: 'fetchBack.received',
    peer: 3,
    connection: 1,
    frame: { kind: 'fetchBack', epoch: mine, hint: at(e1, 2) },
  });
  assert.equal(asked(world), [at(e1, 4), at(e1, 2)]);
});

Adopting('finishes when its durable log ends exactly at the promised position', () => {
  const world = anAdopter();
  const adopted = (): number => world.ear.named('election', 'log.adopted').length;
  data(world, donorLog[2] as Batch, true);
  assert.equal(world.log.last, at(e(2, 3), 3));
  world.persist();
  assert.is(adopted(), 0);
  data(world, donorLog[3] as Batch);
  assert.equal(world.log.last, target);
  assert.is(adopted(), 0, 'not durable');
  world.persist();
  assert.is(adopted(), 1);
  assert.is(world.ear.named('election', 'adoption.renewed').length, 2);
});

Adopting('asks for more when the donor stops early', () => {
  const world = anAdopter();
  data(world, donorLog[2] as Batch, false);
  assert.equal(asked(world).at(-1), at(e(2, 3), 3));
});

Adopting('keeps the batches that it already has, and writes each new one once', () => {
  const world = anAdopter(donorLog.slice(0, 3));
  data(world, donorLog[1] as Batch, true);
  data(world, donorLog[2] as Batch, true);
  assert.equal(world.written, []);
  data(world, donorLog[3] as Batch);
  data(world, donorLog[3] as Batch);
  assert.is(world.written.length, 1);
});

Adopting('ignores other peers and other epochs', () => {
  const world = anAdopter();
  const frame = { kind: 'data', epoch: mine, after: at(e1, 2), more: false, batch: donorLog[2] as Batch } as const;
  world.receive({ type: 'data.received', peer: 2, connection: 1, frame });
  data(world, donorLog[2] as Batch, false, e(3, 1));
  assert.equal(world.written, []);
  world.receive({ type: 'gone.received', peer: 2, connection: 1, frame: { kind: 'gone', epoch: mine } });
  world.receive({ type: 'gone.received', peer: 3, connection: 1, frame: { kind: 'gone', epoch: e(3, 1) } });
  assert.equal(world.ear.named('election', 'adoption.failed'), []);
});

Adopting('fails when the donor stops serving or disconnects', () => {
  const world = anAdopter();
  world.receive({ type: 'gone.received', peer: 3, connection: 1, frame: { kind: 'gone', epoch: mine } });
  world.disconnect(3);
  assert.equal(world.ear.named('election', 'adoption.failed'), [{ type: 'adoption.failed', epoch: mine }]);
  const other = anAdopter();
  other.disconnect(3);
  assert.is(other.ear.named('election', 'adoption.failed').length, 1);
});

Adopting('accepts nothing after the promised position', () => {
  const world = anAdopter(donorLog);
  const beyond = aBatch(donorLog[3] as Batch, e(2, 3), [aWrite()]);
  world.receive({
    type: 'data.received',
    peer: 3,
    connection: 1,
    frame: { kind: 'data', epoch: mine, after: target, more: false, batch: beyond },
  });
  assert.equal(world.log.last, target);
});

Adopting('a donor serves only the epoch that it promised last, and only while no leader writes to its log', () => {
  const world = new PipelineWorld({ self: 3, batches: donorLog, commit: 1 });
  const fetch = (epoch: number, after = start): void => {
    world.forget();
    world.receive({ type: 'fetch.received', peer: 1, connection: 1, frame: { kind: 'fetch', epoch, after } });
  };
  world.halt(mine);
  fetch(mine);
  const frames = world.ear.framesOf('data', 1);
  assert.equal(
    frames.map(({ more }) => more),
    [true, true, true, false],
  );
  assert.equal(
    frames.map(({ batch }) => batch),
    donorLog,
  );
  assert.equal(
    frames.map(({ after }) => after.index),
    [0, 1, 2, 3],
  );
  fetch(mine, at(e1, 4));
  assert.equal(world.ear.framesOf('fetchBack', 1), [{ kind: 'fetchBack', epoch: mine, hint: at(e1, 2) }]);
  fetch(mine, target);
  assert.is(world.ear.framesOf('gone', 1).length, 1, 'nothing stands behind the end');
  fetch(e(3, 1));
  assert.is(world.ear.framesOf('gone', 1).length, 1);
  fetch(e(3, 1), at(e1, 4));
  assert.is(world.ear.framesOf('gone', 1).length, 1, 'not even a hint');
  world.halt(e(5, 2));
  fetch(mine);
  assert.is(world.ear.framesOf('gone', 1).length, 1, 'it promised another');
  world.follow(e(5, 2));
  fetch(e(5, 2));
  assert.is(world.ear.framesOf('gone', 1).length, 1, 'the leader writes to it now');
});

Adopting.run();
