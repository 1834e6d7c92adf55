/** A ballot's promises, and how it answers PREPARE (vote) and PROBE (pre-vote). */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Ballot, BallotInput, Standing } from '../../../protocol/election/ballot.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { start } from '../../../protocol/epoch.ts';
import { InvariantViolation } from '../../../protocol/logicalLog.ts';
import { at, e } from '../../support/actorWorld.ts';
import { aBallot, follows, leads, prepare, see } from '../../support/ballots.ts';
import { votersAre } from '../../support/electorate.ts';

const { suspectMs: TS, staggerMs: D } = defaultTiming;

const Promises = suite('promises (R1-R4)');

Promises('the promised epoch only increases', () => {
  const ballot = aBallot({ promised: e(2, 1) });
  for (const epoch of [0, e(1, 3), e(2, 1)])
    assert.throws(
      () => ballot.promise(epoch),
      (error: unknown) => error instanceof InvariantViolation,
    );
  ballot.promise(e(2, 2));
  assert.is(ballot.promised, e(2, 2));
  assert.is(ballot.seen, e(2, 2));
});

Promises('a new epoch is higher than the promise and than every epoch seen (R2)', () => {
  const ballot = aBallot({ promised: e(2, 1) });
  ballot.see(e(7, 3));
  assert.is(ballot.openEpoch(), e(8, 2));
  assert.is(ballot.promised, e(8, 2));
  assert.is(ballot.openEpoch(), e(9, 2));
});

Promises('a ping raises the highest seen epoch but does not change the promise', () => {
  const ballot = aBallot();
  see(ballot, 0, [1], { promised: e(4, 3), seenEpoch: e(5, 1), leading: e(6, 3) });
  assert.is(ballot.seen, e(5, 1));
  assert.is(ballot.promised, 0);
});

Promises('a candidate wins with the promises of a majority that includes its own durable promise (R4)', () => {
  const ballot = aBallot({ voters: [1, 2, 3, 4, 5] });
  ballot.openEpoch();
  for (const peer of [1, 3, 4]) ballot.notePromise(peer, start);
  assert.not.ok(ballot.won, 'without its own');
  ballot.notePromise(2, start);
  assert.ok(ballot.won);
  ballot.promises.delete(1);
  assert.ok(ballot.won);
  ballot.promises.delete(3);
  assert.not.ok(ballot.won);
});

Promises('promises from an earlier campaign do not count in the next one', () => {
  const ballot = aBallot();
  ballot.openEpoch();
  ballot.notePromise(1, start);
  ballot.notePromise(2, start);
  ballot.openEpoch();
  assert.not.ok(ballot.won);
});

Promises('the most complete log has the greatest position, and the candidate wins a tie (R4)', () => {
  const ballot = aBallot();
  ballot.openEpoch();
  ballot.notePromise(1, at(e(1, 1), 900));
  ballot.notePromise(2, at(e(2, 1), 5));
  ballot.notePromise(3, at(e(2, 1), 5));
  assert.is(ballot.best().id, 2);
  ballot.notePromise(3, at(e(2, 1), 6));
  assert.equal(ballot.best(), { id: 3, position: at(e(2, 1), 6) });
});

Promises('a promise with a better log is ignored if the voters in that log are unreachable (R29)', () => {
  const ballot = aBallot();
  ballot.openEpoch();
  ballot.notePromise(1, at(e(1, 1), 2), votersAre([1, 4, 5]));
  ballot.notePromise(2, at(e(1, 1), 1));
  assert.not.ok(ballot.won, 'its own and one that names others');
  ballot.notePromise(3, start);
  assert.ok(ballot.won);
  assert.equal(ballot.best(), { id: 2, position: at(e(1, 1), 1) });
});

Promises('a candidate backs off longer if a better log does not list it as a voter (R29)', () => {
  const retriesAt = (voters: readonly number[], index: number): number => {
    const ballot = aBallot({ position: at(e(1, 1), 2) });
    ballot.openEpoch();
    ballot.notePromise(1, at(e(1, 1), index), votersAre(voters));
    ballot.schedule.retryAfterFailure(0, 0);
    return ballot.schedule.nextTryAt;
  };
  const usual = retriesAt([1, 2, 3], 3);
  assert.is(retriesAt([1, 3, 4], 2), usual, 'that log is not better');
  assert.is(retriesAt([1, 3, 4], 3), usual + aBallot().schedule.campaignMs);
});

Promises.run();

const Prepares = suite('answering PREPARE (R3, R12, R17)');

interface Case {
  readonly name: string;
  readonly promised?: number;
  readonly leader?: number;
  readonly silentMs?: number;
  readonly standing?: Standing;
  readonly from?: number;
  readonly epoch: number;
  readonly token?: { readonly epoch: number; readonly by: number };
  readonly damaged?: boolean;
  readonly bound?: boolean;
  readonly verdict: 'promise' | 'again' | 'nack';
}
const one = e(1, 1);
const cases: readonly Case[] = [
  { name: 'a higher epoch without a leader', promised: one, epoch: e(2, 3), verdict: 'promise' },
  { name: 'the same epoch from its owner', promised: e(2, 3), epoch: e(2, 3), verdict: 'again' },
  { name: 'a lower epoch', promised: e(3, 1), epoch: e(2, 3), verdict: 'nack' },
  { name: 'an epoch that is not the sender’s', promised: one, from: 3, epoch: e(2, 1), verdict: 'nack' },
  { name: 'there is a live leader (R12)', promised: one, leader: one, epoch: e(2, 3), verdict: 'nack' },
  {
    name: 'the leader has been silent for TS',
    promised: one,
    leader: one,
    silentMs: TS,
    epoch: e(2, 3),
    verdict: 'nack',
  },
  {
    name: 'the leader has been silent for longer',
    promised: one,
    leader: one,
    silentMs: TS + 1,
    epoch: e(2, 3),
    verdict: 'promise',
  },
  {
    name: 'the live leader itself, with a higher epoch (R18)',
    promised: one,
    leader: one,
    from: 1,
    epoch: e(2, 1),
    verdict: 'promise',
  },
  { name: 'this node is the leader', promised: e(1, 2), standing: leads, epoch: e(2, 3), verdict: 'nack' },
  {
    name: 'a transfer token from its leader (R17)',
    promised: one,
    leader: one,
    epoch: e(2, 3),
    token: { epoch: one, by: 1 },
    verdict: 'promise',
  },
  {
    name: 'a token from another leader term',
    promised: one,
    leader: one,
    epoch: e(3, 3),
    token: { epoch: e(2, 1), by: 1 },
    verdict: 'nack',
  },
  {
    name: 'a token from an earlier leader term',
    promised: e(2, 1),
    leader: e(2, 1),
    epoch: e(3, 3),
    token: { epoch: one, by: 1 },
    verdict: 'nack',
  },
  {
    name: 'its own token, while it drains for the sender',
    promised: e(1, 2),
    standing: { leads: true, drainingFor: 3 },
    epoch: e(2, 3),
    token: { epoch: e(1, 2), by: 2 },
    verdict: 'promise',
  },
  {
    name: 'its own token, while it drains for another',
    promised: e(1, 2),
    standing: { leads: true, drainingFor: 1 },
    epoch: e(2, 3),
    token: { epoch: e(1, 2), by: 2 },
    verdict: 'nack',
  },
  {
    name: 'its own token, arriving late',
    promised: e(1, 2),
    standing: leads,
    epoch: e(2, 3),
    token: { epoch: e(1, 2), by: 2 },
    verdict: 'nack',
  },
  { name: 'a damaged node (R-D3)', promised: one, epoch: e(2, 3), damaged: true, verdict: 'nack' },
  { name: 'a damaged node, the same epoch', promised: e(2, 3), epoch: e(2, 3), damaged: true, verdict: 'nack' },
  { name: 'a node without a cluster (R25)', promised: one, epoch: e(2, 3), bound: false, verdict: 'nack' },
];
for (const {
  name,
  promised = 0,
  leader,
  silentMs = 0,
  standing = follows,
  from = 3,
  epoch,
  token,
  damaged,
  bound,
  verdict,
} of cases) {
  Prepares(`${name}: ${verdict}`, () => {
    const ballot = aBallot({ promised, damaged: damaged ?? false, bound: bound ?? true });
    if (leader !== undefined) ballot.hearLeader(leader, 1000);
    assert.is(ballot.judgePrepare(prepare(epoch, token ?? null), from, standing, 1000 + silentMs), verdict);
    assert.is(ballot.promised, promised, 'a question changes no promise');
  });
}

Prepares('a NACK names what was seen, and the leader only while it is heard', () => {
  const ballot = aBallot({ promised: one });
  ballot.see(e(4, 3));
  assert.equal(ballot.nack(e(2, 3), follows, 0), {
    kind: 'nack',
    refused: e(2, 3),
    seenEpoch: e(4, 3),
    leaderEpoch: 0,
  });
  ballot.hearLeader(one, 0);
  assert.is(ballot.nack(e(2, 3), follows, TS).leaderEpoch, one);
  assert.is(ballot.nack(e(2, 3), follows, TS + 1).leaderEpoch, 0);
  assert.is(aBallot({ promised: e(1, 2) }).nack(e(2, 3), leads, 0).leaderEpoch, e(1, 2));
});

Prepares.run();

const Probes = suite('answering PROBE, the pre-vote (R12-R14)');

/** A ballot whose boot grace period is over and that has had no leader since `TS`. */
function aLonelyBallot(input: Partial<BallotInput> = {}): Ballot {
  const ballot = aBallot(input);
  see(ballot, TS);
  return ballot;
}

Probes('without a leader, every pre-vote is granted regardless of log or epoch (R13)', () => {
  const ballot = aLonelyBallot({ promised: e(9, 3), position: at(e(9, 3), 1000) });
  assert.is(ballot.judgeProbe(3, follows, TS), 'ok');
  assert.is(ballot.promised, e(9, 3));
});

Probes('a node refuses while it hears a leader or is the leader (R12)', () => {
  const ballot = aLonelyBallot({ promised: one });
  ballot.hearLeader(one, 1000);
  assert.is(ballot.judgeProbe(3, follows, 1000 + TS), 'leader');
  see(ballot, 1000 + TS, [], {});
  assert.is(ballot.judgeProbe(3, follows, 1001 + TS), 'ok');
  assert.is(ballot.judgeProbe(3, leads, 5000), 'leader');
});

Probes('a pre-vote from the leader itself is granted, because it has stepped down', () => {
  const ballot = aLonelyBallot({ promised: e(1, 3) });
  ballot.hearLeader(e(1, 3), 1000);
  assert.is(ballot.judgeProbe(3, follows, 1000), 'ok');
});

Probes('a higher node answers "bully" to a lower one at most four times (R14)', () => {
  const ballot = aLonelyBallot();
  const verdicts = Array.from({ length: 6 }, () => ballot.judgeProbe(1, follows, TS));
  assert.equal(verdicts, ['bully', 'bully', 'bully', 'bully', 'ok', 'ok']);
});

Probes('a higher node answers "bully" only for (n+2)·D after the leader was lost (R14)', () => {
  const until = TS + 5 * D;
  const ballot = aLonelyBallot();
  see(ballot, until - 1);
  assert.is(ballot.judgeProbe(1, follows, until - 1), 'bully');
  see(ballot, until);
  assert.is(ballot.judgeProbe(1, follows, until), 'ok');
});

Probes('a higher node that could not win grants the pre-vote (R14)', () => {
  const disconnected = aBallot();
  assert.is(disconnected.judgeProbe(1, follows, TS), 'ok');
  const grey = aLonelyBallot();
  grey.turnGrey(TS);
  assert.is(grey.judgeProbe(1, follows, TS), 'ok');
  const leaving = aLonelyBallot();
  leaving.leaving = true;
  assert.is(leaving.judgeProbe(1, follows, TS), 'ok');
  const behind = aBallot({ position: at(one, 10) });
  see(behind, 0, [1, 3], { position: at(one, 900_000) });
  see(behind, 1200, [1, 3], { position: at(one, 900_000) });
  behind.loseLeader(1200);
  assert.is(behind.judgeProbe(1, follows, 1200), 'ok');
});

Probes('a damaged or unbound node abstains', () => {
  assert.is(aLonelyBallot({ damaged: true }).judgeProbe(1, follows, TS), 'abstain');
  assert.is(aLonelyBallot({ bound: false }).judgeProbe(1, follows, TS), 'abstain');
});

Probes.run();
