/** The election actor in the leader role (R6, R12, R16-R18, R23). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { start } from '../../../protocol/epoch.ts';
import type { Frame } from '../../../protocol/formats/frames.ts';
import { e } from '../../support/actorWorld.ts';
import { aDisk } from '../../support/electorate.ts';
import { aPing } from '../../support/pipelineWorld.ts';
import { prepare, Voter } from '../../support/voter.ts';

const { suspectMs: TS, heartbeatMs: H, handoverMs: HO, stableMs } = defaultTiming;

const Office = suite('election: as the leader (R6, R16-R18)');

Office('starts leading once the barrier of its own epoch is committed (R6)', () => {
  const voter = new Voter();
  voter.elect();
  voter.world.send({ type: 'barrier.committed', epoch: e(99, 2) } as never);
  assert.is(voter.state, 'establishing');
  voter.world.send({ type: 'barrier.committed', epoch: voter.ballot.promised } as never);
  assert.is(voter.state, 'leading');
  assert.is(voter.ear.named('ingress', 'leader.changed').at(-1)?.established, true);
});

Office('names its epoch in its pings only while it leads', () => {
  const voter = new Voter();
  voter.establish();
  voter.ear.forget();
  voter.advance(2 * H);
  const leading = (): number[] => voter.ear.named('pipeline', 'ping.fill').map(({ ping }) => ping.leading);
  assert.ok(leading().length >= 1 && leading().every((epoch) => epoch === voter.ballot.promised));
  voter.answering = [];
  voter.advance(3 * TS);
  voter.ear.forget();
  voter.advance(2 * H);
  assert.ok(leading().every((epoch) => epoch === 0));
});

Office('check quorum: steps down after 2·TS without answers from a majority, not after TS (R16)', () => {
  const voter = new Voter();
  voter.establish();
  voter.advance(TS + 20);
  voter.answering = [];
  voter.advance(2 * TS);
  assert.is(voter.state, 'leading');
  voter.advance(2 * H);
  assert.is(voter.state, 'follower');
  assert.is(voter.roleEvents.at(-1), 'office.halted');
  assert.is(voter.ear.named('ingress', 'leader.changed').at(-1)?.leader, null);
});

Office('refuses pre-votes and PREPAREs while it leads (R12)', () => {
  const voter = new Voter();
  voter.establish();
  const { promised } = voter.ballot;
  voter.receive(3, { kind: 'probe', nonce: 1 });
  voter.receive(3, prepare(e(40, 3)));
  assert.is(voter.state, 'leading');
  assert.is(voter.ballot.promised, promised);
  assert.is(voter.sent('nack')[0]?.[1].leaderEpoch, promised);
});

Office('steps down when a ping, an APPEND or a NACK reveals a leader with a higher epoch', () => {
  const byPing = new Voter();
  byPing.establish();
  byPing.receive(3, aPing({ leading: e(40, 3) }));
  assert.equal([byPing.state, byPing.ballot.leader?.id], ['follower', 3]);
  const byNack = new Voter();
  byNack.establish();
  byNack.receive(1, { kind: 'nack', refused: byNack.ballot.promised, seenEpoch: e(40, 3), leaderEpoch: e(40, 3) });
  assert.is(byNack.state, 'follower');
  const byAppend = new Voter();
  byAppend.establish();
  const frame = {
    kind: 'append',
    epoch: e(40, 3),
    previous: start,
    commit: 0,
    readRound: 0,
    quiet: false,
    batch: null,
  };
  byAppend.world.send({
    type: 'append.strange',
    received: { type: 'append.received', peer: 3, connection: 1, frame },
  } as never);
  assert.equal([byAppend.state, byAppend.ballot.promised], ['follower', e(40, 3)]);
  assert.equal(byAppend.ear.to('replicator').at(-1), {
    type: 'office.halted',
    promised: e(40, 3),
    to: aDisk,
    isNew: true,
  });
});

Office('renews its epoch when a follower has promised a failed campaign (R18)', () => {
  const voter = new Voter();
  voter.establish();
  const { promised } = voter.ballot;
  const nack = (more: object = {}): void =>
    voter.receive(1, { kind: 'nack', refused: promised, seenEpoch: e(30, 3), leaderEpoch: 0, ...more } as Frame);
  nack();
  assert.is(voter.state, 'leading', 'not in its first TS');
  voter.advance(TS);
  nack({ refused: promised - 65_536 });
  assert.is(voter.state, 'leading', 'another epoch was refused');
  nack();
  assert.is(voter.state, 'candidate');
  assert.is(voter.ballot.promised, e(31, 2));
  voter.persisted();
  assert.is(voter.sent('prepare').length, 4, 'without probing');
});

Office('also renews its epoch when it learns of such a promise from a ping (R18)', () => {
  const voter = new Voter();
  voter.establish();
  voter.advance(TS);
  voter.receive(1, aPing({ promised: e(30, 3) }));
  assert.equal([voter.state, voter.ballot.promised], ['candidate', e(31, 2)]);
});

Office('steps down and turns grey when it makes no progress (R23)', () => {
  const voter = new Voter();
  voter.establish();
  voter.world.send({ type: 'office.stuck', epoch: e(0, 2), reason: 'late' } as never);
  assert.is(voter.state, 'leading', 'that was of another office');
  voter.world.send({ type: 'office.stuck', epoch: voter.ballot.promised, reason: 'stuck' } as never);
  assert.is(voter.state, 'follower');
  assert.is(voter.ballot.unelectable(voter.world.clock.now()), 'grey');
});

/** Node 2 leads. Node 3 is higher, up and caught up. */
function aWillingLeader(): Voter {
  const voter = new Voter();
  voter.establish();
  voter.world.send({ type: 'peer.near', peer: 3, near: true } as never);
  for (let ms = 0; ms < stableMs + 100 && voter.state === 'leading'; ms += 10) voter.advance(10);
  return voter;
}

Office('drains and then transfers leadership to a higher node that has been up and caught up for TSTABLE (R17)', () => {
  const voter = aWillingLeader();
  assert.is(voter.state, 'draining');
  assert.equal(voter.ear.named('replicator', 'office.draining'), [{ type: 'office.draining', peer: 3 }]);
  assert.equal(voter.sent('handover'), []);
  const drained = { type: 'office.drained', epoch: voter.ballot.promised, peer: 3 };
  voter.world.send({ ...drained, peer: 1 } as never);
  voter.world.send({ ...drained, epoch: e(0, 2) } as never);
  assert.equal(voter.sent('handover'), []);
  voter.world.send(drained as never);
  voter.world.send(drained as never);
  assert.equal(voter.sent('handover'), [[3, { kind: 'handover', epoch: voter.ballot.promised }]]);
  const token = { epoch: voter.ballot.promised, by: 2 };
  voter.receive(1, prepare(e(40, 1), token));
  assert.is(voter.state, 'draining', 'not for another one');
  voter.receive(3, prepare(e(40, 3), token));
  assert.is(voter.state, 'follower');
  voter.persisted();
  assert.equal(
    voter.sent('promise').map(([peer]) => peer),
    [3],
  );
});

Office('resumes in the same epoch after a failed transfer, and waits longer before the next one (R17)', () => {
  const voter = aWillingLeader();
  const { promised } = voter.ballot;
  voter.advance(HO);
  assert.is(voter.state, 'leading');
  assert.is(voter.ballot.promised, promised);
  assert.is(voter.roleEvents.at(-1), 'office.resumed');
  voter.receive(3, prepare(e(40, 3), { epoch: promised, by: 2 }));
  assert.is(voter.state, 'leading', 'a late token');
  voter.advance(H);
  assert.is(voter.state, 'leading');
});

Office('resumes immediately when the successor disconnects', () => {
  const voter = aWillingLeader();
  voter.world.send({ type: 'peer.disconnected', peer: 1, byThisSide: false } as never);
  assert.is(voter.state, 'draining');
  voter.world.send({ type: 'peer.disconnected', peer: 3, byThisSide: false } as never);
  assert.is(voter.state, 'leading');
});

Office('does not renew its epoch against the successor while draining (R18)', () => {
  const voter = aWillingLeader();
  voter.receive(3, { kind: 'nack', refused: voter.ballot.promised, seenEpoch: e(40, 3), leaderEpoch: 0 });
  assert.is(voter.state, 'draining');
});

Office('the target of a leadership transfer campaigns with the token and skips the pre-vote', () => {
  const voter = new Voter({ self: 3, promised: e(1, 2) });
  voter.receive(2, aPing({ leading: e(1, 2), promised: e(1, 2) }));
  voter.receive(1, { kind: 'handover', epoch: e(1, 2) });
  voter.receive(2, { kind: 'handover', epoch: e(0, 2) });
  assert.is(voter.state, 'follower', 'not by another, nor for another epoch');
  voter.receive(2, { kind: 'handover', epoch: e(1, 2) });
  assert.is(voter.state, 'candidate');
  assert.equal(voter.sent('prepare'), []);
  voter.persisted();
  assert.equal(
    voter.sent('prepare').map(([, frame]) => frame.handover),
    [
      { epoch: e(1, 2), by: 2 },
      { epoch: e(1, 2), by: 2 },
    ],
  );
});

Office('a campaign that follows a leadership transfer may take twice the transfer timeout (R17)', () => {
  const voter = new Voter({ self: 3, promised: e(1, 2) });
  voter.receive(2, aPing({ leading: e(1, 2), promised: e(1, 2) }));
  voter.receive(2, { kind: 'handover', epoch: e(1, 2) });
  voter.advance(HO);
  voter.persisted();
  voter.advance(HO - 1);
  assert.is(voter.state, 'candidate');
  voter.advance(2);
  assert.is(voter.state, 'follower', 'not for ever');
});

Office('a voter gives the target of a transfer as much time as the leader does (R15, R17)', () => {
  const voter = new Voter({ promised: e(1, 3) });
  voter.receive(3, aPing({ leading: e(1, 3), promised: e(1, 3) }));
  voter.receive(1, prepare(e(2, 1), { epoch: e(1, 3), by: 3 }));
  voter.persisted(e(2, 1));
  assert.is(voter.sent('promise').length, 1);
  voter.advance(HO - 2);
  assert.equal(voter.sent('probe'), []);
  voter.advance(4 * H);
  assert.is(voter.state, 'probing', 'not for ever');
});

Office('a follower that is told to leave confirms immediately (R17b)', () => {
  const voter = new Voter();
  voter.world.send({ type: 'node.leave' } as never);
  assert.equal(
    voter.ear.to('node').map(({ type }) => type),
    ['office.left'],
  );
  voter.advance(10 * TS);
  assert.equal(voter.sent('probe'), []);
});

Office('a leader that is told to leave transfers leadership first', () => {
  const voter = new Voter();
  voter.establish();
  voter.world.send({ type: 'peer.near', peer: 1, near: true } as never);
  voter.world.send({ type: 'node.leave' } as never);
  assert.is(voter.state, 'draining');
  assert.equal(voter.ear.to('node'), []);
  voter.receive(1, prepare(e(40, 1), { epoch: voter.ballot.promised, by: 2 }));
  assert.equal(voter.ear.to('node'), [], 'the promise is on its way');
  voter.persisted();
  assert.equal(
    voter.ear.to('node').map(({ type }) => type),
    ['office.left'],
  );
});

Office.run();
