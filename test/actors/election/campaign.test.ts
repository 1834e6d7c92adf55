/** A campaign, from the candidate's own promise to becoming the leader (R1-R5). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { ElectionInput } from '../../../actors/election/election.ts';
import { start } from '../../../protocol/epoch.ts';
import { aLog, at, e } from '../../support/actorWorld.ts';
import { aDisk, votersAre } from '../../support/electorate.ts';
import { aPing } from '../../support/pipelineWorld.ts';
import { Voter } from '../../support/voter.ts';

const Campaign = suite('election: a campaign (R1-R5)');

/** Node 2 has won the pre-vote, and its own promise is not durable yet. */
function aCandidate(input: Partial<ElectionInput> = {}): Voter {
  const voter = new Voter(input);
  voter.until('probing');
  voter.receive(1, { kind: 'probeOk', nonce: voter.ballot.nonce, seenEpoch: 0 });
  return voter;
}

Campaign('sends PREPARE only when its own promise is durable (R1, R2)', () => {
  const voter = new Voter({ promised: e(4, 1) });
  voter.until('probing');
  voter.receive(1, { kind: 'probeOk', nonce: voter.ballot.nonce, seenEpoch: e(9, 3) });
  assert.is(voter.state, 'candidate');
  assert.is(voter.ballot.promised, e(10, 2), 'above everything seen');
  assert.equal(voter.ear.named('replicator', 'office.halted').at(-1), {
    type: 'office.halted',
    to: aDisk,
    promised: e(10, 2),
    isNew: true,
  });
  assert.equal(voter.sent('prepare'), []);
  voter.persisted(e(4, 1));
  assert.equal(voter.sent('prepare'), [], 'an older promise');
  voter.persisted();
  const prepare = { kind: 'prepare', epoch: e(10, 2), handover: null };
  assert.equal(voter.sent('prepare'), [
    [1, prepare],
    [3, prepare],
  ]);
});

Campaign('does not win on the promises of others until its own is durable (R4)', () => {
  const voter = aCandidate();
  for (const peer of [1, 3])
    voter.receive(peer, {
      kind: 'promise',
      epoch: voter.ballot.promised,
      position: start,
      configuration: voter.ballot.table.configuration,
    });
  assert.is(voter.state, 'candidate');
  voter.persisted();
  assert.is(voter.state, 'establishing');
});

Campaign('wins with a majority, and leads with its own log if that is the best', () => {
  const voter = new Voter();
  voter.elect();
  assert.equal(voter.roleEvents.slice(-1), ['office.leading']);
  assert.equal(voter.ear.named('ingress', 'leader.changed').at(-1), {
    type: 'leader.changed',
    leader: 2,
    epoch: voter.ballot.promised,
    established: false,
  });
});

Campaign('logs which leader was lost and why, how long there was no leader, and which nodes promised', () => {
  const lostBy = (loss: (voter: Voter) => void): unknown => {
    const log = aLog();
    const voter = new Voter({ promised: e(1, 3), log });
    voter.receive(3, aPing({ leading: e(1, 3), promised: e(1, 3) }));
    const heardAt = voter.world.clock.now();
    voter.advance(10);
    voter.answering = [1];
    loss(voter);
    voter.establish();
    const { fields } = log.lines.findLast(({ event }) => event === 'leader_elected')!;
    const sinceHeardMs = voter.world.clock.now() - heardAt;
    return [fields.lost, fields.why, fields.promisedBy, sinceHeardMs - Number(fields.leaderlessMs)];
  };
  const closed = (voter: Voter) => voter.world.send({ type: 'peer.disconnected', peer: 3, byThisSide: false } as never);
  assert.equal(lostBy(closed), [3, 'closed', [1, 2], 10], 'since its connection was closed');
  assert.equal(
    lostBy(() => {}),
    [3, 'silent', [1, 2], 0],
    'since it was last heard',
  );
});

Campaign('ignores promises for another epoch', () => {
  const voter = aCandidate();
  voter.persisted();
  for (const epoch of [e(0, 2), e(9, 2)])
    voter.receive(1, { kind: 'promise', epoch, position: start, configuration: voter.ballot.table.configuration });
  assert.is(voter.state, 'candidate');
});

Campaign('adopts the most complete log before it leads (R5)', () => {
  const voter = aCandidate({ position: at(e(1, 1), 900) });
  voter.persisted(voter.ballot.promised, at(e(1, 1), 900));
  voter.receive(3, {
    kind: 'promise',
    epoch: voter.ballot.promised,
    position: at(e(2, 3), 7),
    configuration: voter.ballot.table.configuration,
  });
  assert.is(voter.state, 'adopting');
  assert.equal(voter.ear.to('replicator').at(-1), {
    type: 'office.adopting',
    epoch: voter.ballot.promised,
    donor: 3,
    target: at(e(2, 3), 7),
  });
  voter.world.send({ type: 'log.adopted', epoch: e(1, 2) - 65_536 } as never);
  assert.is(voter.state, 'adopting', 'that was of another epoch');
  voter.world.send({ type: 'log.adopted', epoch: voter.ballot.promised } as never);
  assert.is(voter.state, 'establishing');
});

Campaign('keeps adopting while batches arrive, and gives up when they stop or the adoption fails', () => {
  const adopting = (): Voter => {
    const voter = aCandidate();
    voter.persisted();
    voter.receive(3, {
      kind: 'promise',
      epoch: voter.ballot.promised,
      position: at(e(2, 3), 7),
      configuration: voter.ballot.table.configuration,
    });
    return voter;
  };
  const slow = adopting();
  for (let i = 0; i < 20; i++) {
    slow.advance(90);
    slow.world.send({ type: 'adoption.renewed' } as never);
  }
  assert.is(slow.state, 'adopting');
  slow.advance(slow.ballot.timing.adoptingMs);
  assert.is(slow.state, 'follower');
  assert.is(slow.roleEvents.at(-1), 'office.halted');
  const failed = adopting();
  failed.world.send({ type: 'adoption.failed', epoch: failed.ballot.promised } as never);
  assert.is(failed.state, 'follower');
});

Campaign('retries with a higher epoch if no node promises', () => {
  const voter = aCandidate();
  const first = voter.ballot.promised;
  voter.persisted();
  voter.advance(voter.ballot.timing.candidateMs);
  assert.is(voter.state, 'follower');
  voter.until('probing');
  voter.receive(1, { kind: 'probeOk', nonce: voter.ballot.nonce, seenEpoch: 0 });
  assert.ok(voter.ballot.promised > first);
});

Campaign('gives up when it learns of a higher epoch or of a leader', () => {
  const candidate = (): Voter => {
    const voter = aCandidate();
    voter.persisted();
    return voter;
  };
  const preempted = candidate();
  const { promised } = preempted.ballot;
  preempted.receive(1, { kind: 'nack', refused: promised - 1, seenEpoch: promised + 65_536, leaderEpoch: 0 });
  assert.is(preempted.state, 'candidate', 'that refused another epoch');
  preempted.receive(1, { kind: 'nack', refused: promised, seenEpoch: promised + 131_072, leaderEpoch: 0 });
  assert.is(preempted.state, 'follower');
  const late = candidate();
  late.receive(3, aPing({ leading: e(8, 3) }));
  assert.is(late.state, 'follower');
  assert.is(late.ballot.leader?.epoch, e(8, 3));
  const old = candidate();
  old.receive(3, aPing({ leading: e(0, 3) }));
  assert.is(old.state, 'candidate', 'a leader of a lower epoch is none');
});

Campaign('a single voter elects itself', () => {
  const voter = new Voter({ configuration: votersAre([2]) });
  voter.until('candidate');
  voter.persisted();
  assert.is(voter.state, 'establishing');
});

Campaign.run();
