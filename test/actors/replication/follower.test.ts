/** The pipeline of a follower (R3, R7, R8), including one with a damaged log (R-D3). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { start } from '../../../protocol/epoch.ts';
import type { Batch } from '../../../protocol/formats/batch.ts';
import { InvariantViolation } from '../../../protocol/logicalLog.ts';
import { aBatch, aLogOf, at, aWrite, e, nothingBefore } from '../../support/actorWorld.ts';
import { aPing, e1, e2, e3, type PipelineOptions, PipelineWorld } from '../../support/pipelineWorld.ts';

const Following = suite('pipeline, following (R7, R8)');

/** Node 3 follows node 2 in `e2`. Its log ends with two entries of `e1` that only it holds. */
function aFollower(options: PipelineOptions = {}): PipelineWorld {
  const world = new PipelineWorld({ self: 3, batches: aLogOf([e1, 0], [e1, 1], [e1, 2]), commit: 1, ...options });
  world.connect(2);
  world.forget();
  world.follow(e2);
  return world;
}
const acks = (world: PipelineWorld): number[] => world.ear.framesOf('ack', 2).map(({ match }) => match);

Following('appends after a matching entry, and acknowledges only once the batch is durable', () => {
  const world = aFollower();
  const batch = aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier');
  world.append(e2, at(e1, 4), batch);
  assert.is(world.written.length, 1);
  assert.equal(acks(world), []);
  world.persist();
  assert.equal(acks(world), [5]);
});

Following('reports a backlog when it first hears the leader and after a silence, but not for ordinary lag', () => {
  const world = aFollower();
  const hearsAfter = (ms: number, commit: number): void => {
    world.clock.runUntil(world.clock.now() + ms);
    world.receive({ type: 'ping.noted', peer: 2, ping: aPing({ leading: e2, commit }), rttMs: 1 });
  };
  hearsAfter(0, 100);
  hearsAfter(500, 110);
  hearsAfter(5000, 120); // This ping was queued during the silence.
  hearsAfter(1, 900);
  hearsAfter(500, 910);
  assert.equal(
    world.ear.named('metrics', 'backlog.found'),
    [100, 120, 900].map((end) => ({ type: 'backlog.found', end })),
  );
});

Following('sends one ACK for batches that became durable together', () => {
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

Following('keeps entries of the same epoch, and everything after them', () => {
  const batches = [aBatch(nothingBefore, e2, 'barrier')];
  for (let i = 0; i < 4; i++) batches.push(aBatch(batches.at(-1) as Batch, e2, [aWrite({ n: i + 1 })]));
  const other = new PipelineWorld({ self: 3, batches });
  other.follow(e2);
  other.append(e2, at(e2, 1), batches[1] as Batch); // Sent long ago.
  assert.equal(other.log.last, at(e2, 5));
  assert.equal(other.written, []);
  assert.equal(acks(other), [2], 'the end of the batch of this message, not of the log');
});

Following('rejects an APPEND that does not match its log, with a hint', () => {
  const world = aFollower();
  world.append(e2, at(e(1, 3), 4), null);
  assert.equal(world.ear.framesOf('reject', 2), [{ kind: 'reject', epoch: e2, hint: at(e1, 4) }]);
  world.append(e2, at(e2, 9), null);
  assert.equal(world.ear.framesOf('reject', 2).at(-1)?.hint, at(e1, 4));
  assert.equal(acks(world), []);
});

Following('replaces its log once no write is in flight, without comparing Lamport times with the old log (R34)', () => {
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

Following('stops the node rather than replace a committed entry', () => {
  const world = aFollower({ commit: 4 });
  const [, second] = aLogOf([e1, 0], [e1, 1]) as [Batch, Batch];
  assert.throws(
    () => world.append(e2, at(e1, 2), aBatch(second, e2, 'barrier')),
    (error: unknown) => error instanceof InvariantViolation && error.message.startsWith('R7'),
  );
});

Following('passes an APPEND of any other epoch to the election actor and changes nothing', () => {
  const world = aFollower();
  for (const epoch of [e1, e3]) world.append(epoch, at(e1, 4), null);
  assert.is(world.ear.named('election', 'append.strange').length, 2);
  assert.equal(world.ear.frames(), []);
  world.halt(e3);
  world.append(e2, at(e1, 4), null);
  assert.is(world.ear.named('election', 'append.strange').length, 3);
});

Following('answers APPENDs in order, even those that are already durable', () => {
  const world = aFollower();
  const tail = aLogOf([e1, 0], [e1, 1], [e1, 2]);
  const first = aBatch(tail[2] as Batch, e2, 'barrier');
  world.append(e2, at(e1, 4), first);
  world.append(e2, at(e1, 4), null); // Already durable, but queued after one that is not.
  const second = aBatch(first, e2, [aWrite()]);
  world.append(e2, first.end, second);
  assert.equal(acks(world), []);
  world.persist(1);
  assert.equal(acks(world), [5, 4]);
  world.persist(2);
  assert.equal(acks(world), [5, 4, 6]);
});

Following('does not acknowledge a quiet APPEND', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), null, { quiet: true, commit: 4 });
  assert.equal(acks(world), []);
  assert.is(world.log.commit, 1, 'nothing was acknowledged yet');
  world.append(e2, at(e1, 4), null);
  assert.is(world.log.commit, 4);
});

Following('sends no more ACKs once it has promised a higher epoch (R3, R3a)', () => {
  const world = aFollower();
  world.append(e2, at(e1, 4), aBatch(aLogOf([e1, 0], [e1, 1], [e1, 2])[2] as Batch, e2, 'barrier'));
  world.halt(e3);
  assert.equal(world.ear.named('writer', 'promise.persist'), [{ type: 'promise.persist', epoch: e3, to: null }]);
  world.persist();
  assert.equal(acks(world), []);
  assert.is(world.log.commit, 1);
});

Following('queues a promise after all of its earlier writes (R3)', () => {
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

Following('takes a commit index only from the pings of its own leader in its own epoch (R8)', () => {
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

Following('confirms its leader’s read rounds in its pings, but not while it is halted (§6)', () => {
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
  world.append(e2, at(e3, 9), null, { readRound: 8 }); // Rejected.
  assert.equal(confirms(), [[e2, 7]]);
  world.halt(e3);
  assert.equal(confirms(), [[0, 0]]);
});

Following('processes the APPENDs that arrived while its promise was being saved', () => {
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

Damaged('is repaired once the leader’s barrier is committed and it has caught up to the leader’s earlier end', () => {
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

Damaged('does not serve its log to a candidate', () => {
  const world = aFollower({ damaged: true });
  world.halt(e3);
  world.receive({ type: 'fetch.received', peer: 3, connection: 1, frame: { kind: 'fetch', epoch: e3, after: start } });
  assert.equal(world.ear.frames(3), [{ kind: 'gone', epoch: e3 }]);
});

Damaged.run();
