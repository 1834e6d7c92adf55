/** Keeping, transferring and losing the leadership. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import type { Ballot } from '../../../protocol/election/ballot.ts';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { nextEpoch } from '../../../protocol/epoch.ts';
import { e } from '../../support/actorWorld.ts';
import { aBallot, see } from '../../support/ballots.ts';
import { aPing } from '../../support/pipelineWorld.ts';

const { suspectMs: TS, stableMs } = defaultTiming;

const Leaders = suite('keeping and losing the leadership (R16-R18)');

function aLeader(voters = [1, 2, 3]): Ballot {
  const ballot = aBallot({ voters });
  ballot.openEpoch();
  ballot.beginLeading(1000);
  see(ballot, 1000);
  return ballot;
}

Leaders('check quorum: a leader steps down when no majority has answered for 2·TS (R16)', () => {
  const ballot = aLeader();
  assert.not.ok(ballot.lostQuorum(1000 + 2 * TS));
  assert.ok(ballot.lostQuorum(1001 + 2 * TS));
  see(ballot, 1001 + 2 * TS, [3]);
  assert.not.ok(ballot.lostQuorum(1001 + 2 * TS));
});

Leaders('a leader does not step down during its first TS, or right after it was paused (R20)', () => {
  const fresh = aBallot();
  fresh.openEpoch();
  fresh.beginLeading(1000);
  assert.not.ok(fresh.lostQuorum(1000 + TS));
  assert.ok(fresh.lostQuorum(1001 + TS));
  const asleep = aLeader();
  asleep.noteTimer(1050, 5000);
  assert.not.ok(asleep.lostQuorum(5000));
  assert.ok(asleep.lostQuorum(5000 + asleep.timing.heartbeatMs));
});

Leaders(
  'a leader renews its epoch only if it has led for TS, has a quorum, and the higher epoch has no leader (R18)',
  () => {
    const ballot = aLeader();
    const higher = nextEpoch(3, ballot.promised);
    const later = 1000 + TS;
    see(ballot, later);
    assert.ok(ballot.mustRenew(higher, 0, later));
    assert.not.ok(ballot.mustRenew(ballot.promised, 0, later));
    assert.not.ok(ballot.mustRenew(higher, higher, later));
    assert.not.ok(ballot.mustRenew(higher, 0, later - 1));
    assert.not.ok(ballot.mustRenew(higher, 0, later + TS + 1), 'nobody has answered');
  },
);

Leaders('a ping identifies a leader only if it is another node and its epoch is at least the promised one', () => {
  const ballot = aBallot({ promised: e(2, 1) });
  const names = (leading: number): boolean => ballot.namesLeader(aPing({ leading }));
  assert.equal([0, e(1, 3), e(2, 1), e(2, 3), e(2, 2)].map(names), [false, false, true, true, false]);
});

Leaders('leadership is not transferred to a higher node that has just returned or has not caught up (R17)', () => {
  const ballot = aLeader();
  for (let now = 1000; now < 1000 + 10 * stableMs; now += 50) see(ballot, now);
  assert.is(ballot.successor(1000 + 10 * stableMs), null, 'never near');
  const late = aLeader();
  late.handover.noteNear(3, true, 1100);
  see(late, 30_000);
  assert.is(late.successor(30_000), null, 'up since just now');
});

Leaders('leadership is transferred to a higher node that has been up and caught up for TSTABLE (R17)', () => {
  const ballot = aLeader();
  ballot.handover.noteNear(3, true, 1100);
  ballot.handover.noteNear(1, true, 1100);
  for (let now = 1000; now < 1100 + stableMs; now += 50) {
    see(ballot, now);
    assert.is(ballot.successor(now), null, `at ${now}`);
  }
  see(ballot, 1100 + stableMs);
  assert.is(ballot.successor(1100 + stableMs), 3);
  ballot.handover.noteNear(3, false, 4000);
  assert.is(ballot.successor(1100 + stableMs), null, 'not to the lower one, which is near');
});

Leaders('the wait doubles after each failed leadership transfer, up to a factor of 16 (R17)', () => {
  const ballot = aLeader();
  ballot.handover.noteNear(3, true, 1000);
  for (let failures = 0, begin = 1000; failures < 7; failures++) {
    const due = begin + Math.min(16, 2 ** failures) * stableMs;
    for (let now = begin; now < due; now += 200) see(ballot, now);
    see(ballot, due - 1);
    assert.is(ballot.successor(due - 1), null, `${failures} failures`);
    see(ballot, due);
    assert.is(ballot.successor(due), 3, `${failures} failures`);
    ballot.handover.noteFailure(3);
    ballot.table.closed(3); // The peer reconnects, which restarts its waiting period.
    begin = due + 1;
  }
});

Leaders('a leaving leader picks the best caught-up peer, whether or not it is higher (R17b)', () => {
  const ballot = aLeader();
  ballot.leaving = true;
  assert.is(ballot.successor(1000), null);
  ballot.handover.noteNear(1, true, 1000);
  assert.is(ballot.successor(1000), 1);
  ballot.handover.noteNear(3, true, 1000);
  assert.is(ballot.successor(1000), 3);
});

Leaders('a leaving leader must renew its epoch before a transfer if a peer promised a later one (R17b, R18)', () => {
  const ballot = aLeader();
  ballot.leaving = true;
  for (const peer of [1, 3]) ballot.handover.noteNear(peer, true, 1000);
  see(ballot, 1000, [3], { promised: e(40, 3) });
  assert.is(ballot.successor(1000), null, 'nor to another one, against whom it may stand');
  see(ballot, 1050, [3], { promised: ballot.promised });
  assert.is(ballot.successor(1050), 3);
});

Leaders.run();
