/** The pipeline of a follower: R3, R7, R8, and of a damaged one, R-D3. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Batch } from '../../../actors/protocol/batch.ts';
import { start } from '../../../actors/protocol/epoch.ts';
import { InvariantViolation } from '../../../actors/protocol/logicalLog.ts';
import { aBatch, aLogOf, at, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { aPing, e1, e2, e3, type PipelineOptions, PipelineWorld } from '../../support/pipelineWorld.ts';

const Following = suite('pipeline, following (R7, R8)');

/** Node 3 follows node 2 in `e2`; its log has an entry of `e1` and two that only it holds. */
function aFollower(options: PipelineOptions = {}): PipelineWorld {
  const world = new PipelineWorld({ self: 3, batches: aLogOf([e1, 0], [e1, 1], [e1, 2]), commit: 1, ...options });
  world.connect(2);
  world.forget();
  world.follow(e2);
  return world;
}
const acks = (world: PipelineWorld): number[] => world.ear.framesOf('ack', 2).map(({ match }) => match);

Following('appends behind what both logs hold, and says so only when it is durable', () => {
  const world = aFollower();
  const batch = aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier');
  world.append(e2, at(e1, 4), batch);
  assert.is(world.written.length, 1);
  assert.equal(acks(world), []);
  world.persist();
  assert.equal(acks(world), [5]);
});

Following('acknowledges once what became durable together', () => {
  const world = aFollower();
  const barrier = aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier');
  const second = aBatch(barrier, e2, [aWrite({ n: 1 })]);
  world.append(e2, at(e1, 4), barrier);
  world.append(e2, barrier.end, second);
  world.append(e2, second.end, aBatch(second, e2, [aWrite({ n: 2 })]));
  world.persist(2);
  assert.equal(acks(world), [6]);
});

Following('replaces entries of another epoch', () => {
  const world = aFollower();
  const [, second] = aLogOf([e1, 0], [e1, 1]) as [Batch, Batch];
  const batch = aBatch(second, e2, [aWrite({ contents: ['new'] })]);
  world.append(e2, at(e1, 2), batch);
  assert.equal(world.log.last, at(e2, 3));
  assert.equal(world.written[0]?.previous, second.end);
});

Following('keeps entries of the same epoch, and whatever stands behind them', () => {
  const batches = [aBatch(nothingBefore, e2, 'barrier')];
  for (let i = 0; i < 4; i++) batches.push(aBatch(batches.at(-1) as Batch, e2, [aWrite({ n: i + 1 })]));
  const other = new PipelineWorld({ self: 3, batches });
  other.follow(e2);
  other.append(e2, at(e2, 1), batches[1] as Batch); // Sent long ago.
  assert.equal(other.log.last, at(e2, 5));
  assert.equal(other.written, []);
  assert.equal(acks(other), [2], 'the end of the batch of this message, not of the log');
});

Following('refuses what does not join, with a hint where to look', () => {
  const world = aFollower();
  world.append(e2, at(e(1, 3), 4), null);
  assert.equal(world.ear.framesOf('reject', 2), [{ kind: 'reject', epoch: e2, hint: at(e1, 4) }]);
  world.append(e2, at(e2, 9), null);
  assert.equal(world.ear.framesOf('reject', 2).at(-1)?.hint, at(e1, 4));
  assert.equal(acks(world), []);
});

Following('begins anew once nothing is on its way to the disk, and compares no time with what was there (R34)', () => {
  const world = aFollower();
  const own = aLogOf([e1, 0], [e1, 1], [e1, 2]);
  world.append(e2, at(e1, 4), aBatch(own[2] as Batch, e2, 'barrier'));
  const [, , before, first] = aLogOf([e1, 5], [e1, 5], [e2, 5], [e2, 1]) as [Batch, Batch, Batch, Batch];
  for (let i = 0; i < 2; i++) world.append(e2, before.end, first, { begins: true });
  assert.equal(world.ear.framesOf('reject', 2), []);
  assert.equal(world.log.last, at(e2, 5));
  world.persist();
  assert.equal([world.log.beginning, world.log.last], [before.end, first.end]);
  world.persist();
  assert.is(acks(world).at(-1), first.endIndex);
  const stored = world.ear.named('metrics', 'batch.stored').at(-1);
  assert.ok(stored && stored.previousLamport < stored.batch.baseLamport);
});

Following('stops the node rather than replace what is committed', () => {
  const world = aFollower({ commit: 4 });
  const [, second] = aLogOf([e1, 0], [e1, 1]) as [Batch, Batch];
  assert.throws(
    () => world.append(e2, at(e1, 2), aBatch(second, e2, 'barrier')),
    (error: unknown) => error instanceof InvariantViolation && error.message.startsWith('R7'),
  );
});

Following('gives an APPEND of any other epoch to the election, and touches nothing', () => {
  const world = aFollower();
  for (const epoch of [e1, e3]) world.append(epoch, at(e1, 4), null);
  assert.is(world.ear.named('election', 'append.strange').length, 2);
  assert.equal(world.ear.frames(), []);
  world.halt(e3);
  world.append(e2, at(e1, 4), null);
  assert.is(world.ear.named('election', 'append.strange').length, 3);
});

Following('answers in the order in which it was asked, also what was durable before', () => {
  const world = aFollower();
  const tail = aLogOf([e1, 0], [e1, 1], [e1, 2]);
  const first = aBatch(tail[2] as Batch, e2, 'barrier');
  world.append(e2, at(e1, 4), first);
  world.append(e2, at(e1, 4), null); // Durable, but behind one that is not.
  const second = aBatch(first, e2, [aWrite()]);
  world.append(e2, first.end, second);
  assert.equal(acks(world), []);
  world.persist(1);
  assert.equal(acks(world), [5, 4]);
  world.persist(2);
  assert.equal(acks(world), [5, 4, 6]);
});

Following('news without an answer is not answered', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), null, { quiet: true, commit: 4 });
  assert.equal(acks(world), []);
  assert.is(world.log.commit, 1, 'nothing was acknowledged yet');
  world.append(e2, at(e1, 4), null);
  assert.is(world.log.commit, 4);
});

Following('says nothing any more once a higher epoch was promised (R3, R3a)', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier'));
  world.halt(e3);
  assert.equal(world.ear.named('writer', 'promise.persist'), [{ type: 'promise.persist', epoch: e3, to: null }]);
  world.persist();
  assert.equal(acks(world), []);
  assert.is(world.log.commit, 1);
});

Following('hands the promise to the log store behind everything that it has written (R3)', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier'));
  world.halt(e3);
  const orders = world.ear.to('writer').map(({ type }) => type);
  assert.equal(orders, ['log.write', 'promise.persist']);
});

Following('commits what the leader has committed, as far as it has acknowledged in this epoch (R8)', () => {
  const world = aFollower();
  world.append(e2, at(e1, 2), null, { commit: 4 });
  assert.is(world.log.commit, 2);
  world.append(e2, at(e1, 4), null, { commit: 2 });
  assert.is(world.log.commit, 4, 'the leader’s commit does not go back');
});

Following('believes a ping only of its leader in its epoch (R8)', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), null);
  const pings = [
    { peer: 1, ping: aPing({ leading: e2, commit: 4 }) },
    { peer: 2, ping: aPing({ leading: e3, commit: 4 }) },
    { peer: 2, ping: aPing({ leading: 0, commit: 4 }) },
  ];
  for (const { peer, ping } of pings) world.receive({ type: 'ping.noted', peer, ping, rttMs: -1 });
  assert.is(world.log.commit, 1);
  world.receive({ type: 'ping.noted', peer: 2, ping: aPing({ leading: e2, commit: 4 }), rttMs: -1 });
  assert.is(world.log.commit, 4);
});

Following('confirms read rounds of its leader in its pings, and nothing while it is halted (§6)', () => {
  const world = aFollower();
  const confirms = (): (readonly [number, number] | undefined)[] => {
    world.forget();
    world.beat();
    const ping = world.ear.framesOf('ping', 2)[0];
    return [ping && [ping.confirmEpoch, ping.confirmRound]];
  };
  world.append(e2, at(e1, 4), null, { readRound: 7 });
  world.receive({ type: 'ping.noted', peer: 2, ping: aPing({ leading: e2, readRound: 6 }), rttMs: -1 });
  assert.equal(confirms(), [[e2, 7]]);
  world.receive({ type: 'ping.noted', peer: 1, ping: aPing({ leading: e3, readRound: 99 }), rttMs: -1 });
  assert.equal(confirms(), [[e2, 7]]);
  world.append(e2, at(e3, 9), null, { readRound: 8 }); // Refused.
  assert.equal(confirms(), [[e2, 7]]);
  world.halt(e3);
  assert.equal(confirms(), [[0, 0]]);
});

Following('takes in what came while its promise was on the way', () => {
  const world = new PipelineWorld({ self: 3, batches: aLogOf([e1, 0]) });
  const frame = {
    kind: 'append',
    epoch: e2,
    previous: at(e1, 1),
    commit: 0,
    readRound: 0,
    quiet: false,
    batch: null,
  } as const;
  world.follow(e2, [frame]);
  assert.equal(acks(world), [1]);
});

Following.run();

const Damaged = suite('pipeline, damaged (R-D3)');

Damaged('acknowledges as a learner, and confirms no read', () => {
  const world = aFollower({ damaged: true });
  world.append(e2, at(e1, 4), null, { readRound: 3 });
  assert.equal(
    world.ear.framesOf('ack', 2).map(({ learner }) => learner),
    [true],
  );
  world.beat();
  assert.is(world.ear.framesOf('ping', 2)[0]?.confirmEpoch, 0);
});

Damaged('is healed by a leader whose barrier was committed without it, up to where that leader’s log ended', () => {
  const world = aFollower({ damaged: true });
  const heals = (): number => world.ear.named('writer', 'damage.clear').length;
  const tail = aLogOf([e1, 0], [e1, 1], [e1, 2]);
  const barrier = aBatch(tail[2] as Batch, e2, 'barrier');
  const more = aBatch(barrier, e2, [aWrite()]);
  world.receive({
    type: 'ping.noted',
    peer: 2,
    ping: aPing({ leading: e2, position: more.end, commit: 4 }),
    rttMs: -1,
  });
  world.append(e2, at(e1, 4), barrier, { commit: 4 });
  world.persist();
  assert.is(heals(), 0, 'the barrier is not committed');
  world.append(e2, barrier.end, null, { commit: 5 });
  assert.is(heals(), 0, 'not up to where the leader’s log ended');
  world.append(e2, barrier.end, more, { commit: 6 });
  assert.is(heals(), 0, 'not durable');
  world.persist();
  assert.is(heals(), 1);
  world.append(e2, more.end, null, { commit: 6 });
  assert.is(heals(), 1, 'once');
  world.receive({ type: 'damage.cleared' });
  world.append(e2, more.end, null, { commit: 6 });
  assert.is(world.ear.framesOf('ack', 2).at(-1)?.learner, false);
});

Damaged('serves its log to nobody', () => {
  const world = aFollower({ damaged: true });
  world.halt(e3);
  world.receive({ type: 'fetch.received', peer: 3, connection: 1, frame: { kind: 'fetch', epoch: e3, after: start } });
  assert.equal(world.ear.frames(3), [{ kind: 'gone', epoch: e3 }]);
});

Damaged.run();
