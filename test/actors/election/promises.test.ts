/** When a node grants or refuses a promise (its vote) to another node (R1, R3, R3a, R7, R12). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { start } from '../../../protocol/epoch.ts';
import { aLog, at, e } from '../../support/actorWorld.ts';
import { aDisk } from '../../support/electorate.ts';
import { aPing } from '../../support/pipelineWorld.ts';
import { prepare, Voter } from '../../support/voter.ts';

const { suspectMs: TS } = defaultTiming;

const Voting = suite('election: promises to others (R1, R3, R3a, R7)');

Voting('a promise is sent once it is durable, with the end of the log at that time', () => {
  const voter = new Voter();
  voter.receive(3, prepare(e(5, 3)));
  assert.is(voter.ballot.promised, e(5, 3), 'in memory at once');
  assert.equal(voter.ear.to('replicator').at(-1), { type: 'office.halted', promised: e(5, 3), to: aDisk, isNew: true });
  const { configuration } = voter.ballot.table;
  assert.equal(voter.sent('promise'), []);
  voter.persisted(e(5, 3), at(e(4, 1), 77));
  assert.equal(voter.sent('promise'), [
    [3, { kind: 'promise', epoch: e(5, 3), position: at(e(4, 1), 77), configuration }],
  ]);
});

Voting('a promise is logged, and the loss of the leader is logged only once', () => {
  const log = aLog();
  const voter = new Voter({ promised: e(1, 3), log });
  voter.receive(3, aPing({ leading: e(1, 3), promised: e(1, 3) }));
  voter.world.send({ type: 'peer.disconnected', peer: 3, byThisSide: false } as never);
  voter.receive(1, prepare(e(2, 1)));
  assert.equal(
    log.lines.map(({ event }) => event).filter((event) => event !== 'leader_elected'),
    ['leader_lost', 'promise_given'],
  );
});

Voting('a promise is not sent if a higher one was made in the meantime (R3a)', () => {
  const voter = new Voter();
  voter.receive(3, prepare(e(5, 3)));
  voter.receive(1, prepare(e(6, 1)));
  voter.persisted(e(5, 3));
  assert.equal(voter.sent('promise'), []);
  voter.persisted(e(6, 1));
  assert.equal(
    voter.sent('promise').map(([peer]) => peer),
    [1],
  );
});

Voting('a node that has voted waits before it runs itself, so that it does not disrupt the candidate (R15)', () => {
  const voter = new Voter();
  voter.ping = { unelectable: 'grey' }; // It does not have to defer to any peer.
  voter.until('probing'); // Its own turn has come, but node 3 will be faster.
  const probes = voter.sent('probe').length;
  voter.receive(3, prepare(e(5, 3)));
  voter.persisted(e(5, 3));
  assert.is(voter.sent('promise').length, 1);
  voter.advance(voter.ballot.timing.candidateMs - 2);
  assert.is(voter.state, 'follower');
  assert.is(voter.sent('probe').length, probes);
  voter.advance(20);
  assert.is(voter.state, 'probing', 'for a candidate that died nobody waits for ever');
});

Voting('a repeated PREPARE is answered again, after going through the write queue', () => {
  const voter = new Voter();
  voter.receive(3, prepare(e(5, 3)));
  voter.persisted();
  voter.receive(3, prepare(e(5, 3)));
  assert.is(voter.sent('promise').length, 1);
  assert.equal(voter.ear.named('writer', 'promise.persist'), [{ type: 'promise.persist', epoch: e(5, 3), to: aDisk }]);
  voter.persisted();
  assert.is(voter.sent('promise').length, 2);
});

Voting('a lower epoch gets a NACK with the highest epoch seen', () => {
  const voter = new Voter({ promised: e(9, 1) });
  voter.receive(3, prepare(e(5, 3)));
  assert.equal(voter.sent('nack'), [[3, { kind: 'nack', refused: e(5, 3), seenEpoch: e(9, 1), leaderEpoch: 0 }]]);
});

Voting('while a leader is heard, no other node gets a promise and the epoch does not change (R12)', () => {
  const voter = new Voter({ promised: e(1, 3) });
  voter.receive(3, aPing({ leading: e(1, 3) }));
  voter.receive(1, prepare(e(5, 1)));
  assert.is(voter.ballot.promised, e(1, 3));
  assert.is(voter.sent('nack')[0]?.[1].leaderEpoch, e(1, 3));
  voter.receive(1, { kind: 'probe', nonce: 4 });
  assert.equal(
    voter.sent('probeNo').map(([, frame]) => frame.reason),
    ['leader'],
  );
});

Voting('an APPEND of a higher epoch is held until the promise for that epoch is durable (R7)', () => {
  const voter = new Voter({ promised: e(1, 1) });
  const append = (epoch: number): void =>
    voter.world.send({
      type: 'append.strange',
      received: {
        type: 'append.received',
        peer: 3,
        connection: 1,
        frame: { kind: 'append', epoch, previous: start, commit: 0, readRound: 0, quiet: false, batch: null },
      },
    } as never);
  append(e(5, 3));
  append(e(5, 3));
  assert.is(voter.ballot.promised, e(5, 3));
  assert.not.ok(voter.roleEvents.includes('office.following'));
  voter.persisted();
  const order = voter.ear.named('replicator', 'office.following');
  assert.equal(
    order.map(({ epoch, leader, appends }) => [epoch, leader, appends.length]),
    [[e(5, 3), 3, 2]],
  );
  assert.is(voter.ballot.leader?.id, 3);
  assert.equal(voter.sent('promise'), [], 'it is answered by ACKs');
  append(e(2, 3));
  assert.is(voter.sent('nack').length, 1);
});

Voting('a candidate yields to a PREPARE with a higher epoch', () => {
  const voter = new Voter();
  voter.until('probing');
  voter.receive(1, { kind: 'probeOk', nonce: voter.ballot.nonce, seenEpoch: 0 });
  voter.receive(3, prepare(e(50, 3)));
  assert.is(voter.state, 'follower');
  voter.persisted(e(50, 3));
  assert.equal(voter.sent('prepare'), []);
  assert.is(voter.sent('promise').length, 1);
});

Voting('a damaged or unbound node neither promises nor probes (R-D3, R25)', () => {
  for (const input of [{ damaged: true }, { bound: false }]) {
    const voter = new Voter(input);
    voter.receive(3, prepare(e(5, 3)));
    voter.receive(3, { kind: 'probe', nonce: 1 });
    voter.advance(5 * TS);
    assert.is(voter.ballot.promised, 0);
    assert.is(voter.sent('nack').length, 1);
    assert.equal(
      voter.sent('probeNo').map(([, frame]) => frame.reason),
      ['abstain'],
    );
    assert.equal(voter.sent('probe'), []);
  }
});

Voting('a higher node probes immediately after it has answered "bully" (R14)', () => {
  const voter = new Voter({ self: 3 });
  voter.advance(TS + 1);
  voter.until('probing');
  voter.advance(voter.ballot.timing.probingMs);
  assert.is(voter.state, 'follower');
  voter.receive(1, { kind: 'probe', nonce: 9 });
  assert.equal(
    voter.sent('probeNo').map(([, frame]) => frame.reason),
    ['bully'],
  );
  voter.advance(10);
  assert.is(voter.state, 'probing');
});

Voting.run();
