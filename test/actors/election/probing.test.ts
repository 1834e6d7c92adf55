/** When a node starts a pre-vote, or probe (R13-R15, R19-R21). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { election } from '../../../actors/election/election.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { VirtualClock } from '../../../testing/virtualClock.ts';
import { aMachine, e } from '../../support/actorWorld.ts';
import { aPing } from '../../support/pipelineWorld.ts';
import { Voter } from '../../support/voter.ts';

const { suspectMs: TS, staggerMs: D, heartbeatMs: H } = defaultTiming;

const Start = suite('election: when a node starts a pre-vote (R13, R15, R19-R21)');

Start('waits for the boot grace period, plus a delay for its rank', () => {
  const highest = new Voter({ self: 3 });
  highest.advance(TS - 1);
  assert.is(highest.state, 'follower');
  highest.advance(10);
  assert.is(highest.state, 'probing');
  assert.equal(
    highest.sent('probe').map(([peer]) => peer),
    [1, 2],
  );
  const lowest = new Voter({ self: 1 });
  lowest.advance(TS + 2 * D - 5);
  assert.equal(lowest.sent('probe'), []);
  lowest.advance(10);
  assert.is(lowest.sent('probe').length, 2);
});

Start('does not probe unless a majority answers its pings', () => {
  const voter = new Voter();
  voter.answering = [];
  voter.advance(20 * TS);
  assert.equal(voter.sent('probe'), []);
  assert.is(voter.state, 'follower');
});

Start('does not probe while a leader pings', () => {
  const voter = new Voter({ promised: e(1, 3) });
  voter.ping = { leading: e(1, 3), promised: e(1, 3) };
  voter.advance(20 * TS);
  assert.equal(voter.sent('probe'), []);
  assert.equal(
    voter.ear.named('ingress', 'leader.changed').map(({ leader }) => leader),
    [3],
  );
});

Start('gives up on a silent leader after TS, not before, and announces that', () => {
  const voter = new Voter({ promised: e(1, 3) });
  voter.answering = [1];
  voter.receive(3, aPing({ leading: e(1, 3) }));
  voter.advance(TS);
  assert.is(voter.ballot.leader?.id, 3);
  voter.advance(10);
  assert.is(voter.ballot.leader, null);
  assert.is(voter.ear.named('ingress', 'leader.changed').at(-1)?.leader, null);
});

Start('gives up on the leader immediately when the other side closes the connection (R19)', () => {
  const voter = new Voter({ promised: e(1, 3) });
  voter.receive(3, aPing({ leading: e(1, 3) }));
  voter.world.send({ type: 'peer.disconnected', peer: 3, byThisSide: true } as never);
  assert.is(voter.ballot.leader?.id, 3);
  voter.world.send({ type: 'peer.disconnected', peer: 1, byThisSide: false } as never);
  assert.is(voter.ballot.leader?.id, 3);
  voter.world.send({ type: 'peer.disconnected', peer: 3, byThisSide: false } as never);
  assert.is(voter.ballot.leader, null);
});

Start('suspects no peer right after its own process was paused (R20)', () => {
  const clock = new VirtualClock(1000);
  const due: (() => void)[] = [];
  let sleeping = false;
  const sleepy = {
    now: () => clock.now(),
    setTimeout: (callback: () => void, ms: number) =>
      clock.setTimeout(() => (sleeping ? void due.push(callback) : callback()), ms),
    clearTimeout: (id: unknown) => clock.clearTimeout(id),
  };
  const voter = new Voter({ promised: e(1, 3), clock: sleepy });
  const world = aMachine(
    election,
    'election',
    { ...voter.world.snapshot().context, clock: sleepy },
    sleepy as VirtualClock,
  );
  const hear = (): void =>
    world.send({
      type: 'ping.received',
      peer: 3,
      connection: 1,
      frame: aPing({ leading: e(1, 3) }),
      roundTripSentAt: clock.now(),
    } as never);
  hear();
  clock.advance(100);
  sleeping = true;
  clock.advance(5000);
  sleeping = false;
  for (const callback of due.splice(0)) callback();
  assert.is(world.snapshot().context.ballot.leader?.id, 3, 'its sockets may hold a ping');
  clock.advance(H - 5);
  assert.is(world.snapshot().context.ballot.leader?.id, 3);
  clock.advance(H);
  assert.is(world.snapshot().context.ballot.leader, null);
});

Start('retries an unanswered pre-vote with a new nonce', () => {
  const voter = new Voter({ self: 3 });
  voter.until('probing');
  const first = voter.ballot.nonce;
  voter.advance(voter.ballot.timing.probingMs);
  assert.is(voter.state, 'follower');
  voter.until('probing');
  assert.ok(voter.ballot.nonce > first);
  voter.receive(1, { kind: 'probeOk', nonce: first, seenEpoch: 0 });
  assert.is(voter.state, 'probing', 'an answer to the first counts for nothing');
});

Start('abandons a pre-vote on hearing of a live leader, but not on a "bully" answer (R14)', () => {
  const voter = new Voter();
  voter.until('probing');
  const { nonce } = voter.ballot;
  voter.receive(3, { kind: 'probeNo', nonce, reason: 'bully', seenEpoch: 0 });
  assert.is(voter.state, 'probing');
  voter.receive(3, { kind: 'probeNo', nonce, reason: 'leader', seenEpoch: e(7, 1) });
  assert.is(voter.state, 'follower');
  assert.is(voter.ballot.seen, e(7, 1));
});

Start('a pre-vote does not change the epoch (R13)', () => {
  const voter = new Voter({ promised: e(4, 1) });
  voter.until('probing');
  voter.advance(10);
  assert.is(voter.ballot.promised, e(4, 1));
});

Start.run();
