/** When a node starts a pre-vote (probe), and what counts as a sign of life. */
import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { defaultTiming } from '../../../protocol/election/timing.ts';
import { e } from '../../support/actorWorld.ts';
import { aBallot, see } from '../../support/ballots.ts';
import { rosterOf } from '../../support/electorate.ts';
import { aPing } from '../../support/pipelineWorld.ts';

const { suspectMs: TS, staggerMs: D } = defaultTiming;
const one = e(1, 1);

const Starts = suite('when a node starts a pre-vote (R15, R20, R21, R23)');

Starts('a booting node waits TS plus one D per rank (R15, R21)', () => {
  const ballot = aBallot({ self: 1 });
  see(ballot, 0);
  assert.is(ballot.schedule.probeAt(0), TS + 2 * D);
  see(ballot, 0, [3], { unelectable: 'damaged' });
  assert.is(ballot.schedule.probeAt(0), TS + D);
  assert.is(aBallot({ self: 3 }).schedule.probeAt(0), TS);
});

Starts('a node probes only if it has a quorum, is bound, is undamaged and is not leaving', () => {
  const ballot = aBallot({ self: 3 });
  assert.not.ok(ballot.mayProbe(TS), 'nobody answers');
  see(ballot, TS);
  assert.ok(ballot.mayProbe(TS));
  ballot.leaving = true;
  assert.not.ok(ballot.mayProbe(TS));
  for (const input of [{ bound: false }, { damaged: true }]) {
    const other = aBallot({ self: 3, ...input });
    see(other, TS);
    assert.not.ok(other.mayProbe(TS), JSON.stringify(input));
  }
  const led = aBallot({ self: 3 });
  see(led, TS);
  led.hearLeader(one, TS);
  assert.not.ok(led.mayProbe(TS + 1));
});

Starts('a node does not probe before it has measured round trips to a majority, or it would time out too early', () => {
  const ballot = aBallot({ self: 3 });
  for (const peer of [1, 2]) ballot.pinged(peer, aPing(), TS, TS);
  ballot.retime();
  assert.ok(ballot.quorumConnected(TS));
  assert.not.ok(ballot.mayProbe(TS));
  ballot.noteRtt(2, 252, TS);
  assert.not.ok(ballot.mayProbe(TS), 'its waits do not follow yet');
  ballot.retime();
  assert.ok(ballot.mayProbe(TS) && ballot.timing.probingMs > 252);
  // When this side closes a connection, it forgets the round trips, but the peer still counts as up.
  ballot.forgetRtt(2);
  ballot.retime();
  assert.not.ok(ballot.mayProbe(TS));
});

Starts(
  'the first candidate of a new cluster waits for a higher node, even one that is up but has no quorum yet',
  () => {
    const ballot = aBallot({ self: 2, bound: false });
    ballot.bind(rosterOf([1, 2, 3]), 0);
    see(ballot, TS, [1, 3]);
    see(ballot, TS, [3], { quorumConnected: false });
    assert.is(ballot.schedule.probeAt(TS), 4 * TS);
    see(ballot, TS, [3], { quorumConnected: true });
    assert.is(ballot.schedule.probeAt(TS), TS + D, 'now it comes first by its rank');
  },
);

Starts('a failed round is retried after a random delay between D/2 and 3·D', () => {
  const ballot = aBallot({ self: 3 });
  ballot.schedule.retryAfterFailure(1000, 0);
  assert.is(ballot.schedule.probeAt(1000), 1000 + D / 2);
  ballot.schedule.retryAfterFailure(1000, 1);
  assert.is(ballot.schedule.probeAt(1000), 1000 + 3 * D);
});

Starts('the campaign timeout doubles after each failure until there is a leader (R15)', () => {
  const ballot = aBallot({ self: 3 });
  const { candidateMs } = ballot.timing;
  assert.is(ballot.schedule.campaignMs, candidateMs);
  for (const times of [2, 4, 8]) {
    ballot.schedule.noteFailedCampaign();
    assert.is(ballot.schedule.campaignMs, times * candidateMs);
  }
  for (let i = 0; i < 20; i++) ballot.schedule.noteFailedCampaign();
  assert.is(ballot.schedule.campaignMs, 64 * candidateMs, 'it has a bound');
  ballot.hearLeader(one, TS);
  assert.is(ballot.schedule.campaignMs, candidateMs);
});

Starts('a node that is told about a leader backs off exponentially, up to TS (R14)', () => {
  const ballot = aBallot({ self: 3 });
  const waits = Array.from({ length: 8 }, () => {
    ballot.schedule.retryAfterRefusal(1000, 0.5);
    return ballot.schedule.probeAt(1000) - 1000;
  });
  assert.equal(waits, [10, 20, 40, 80, 160, 250, 250, 250]);
  ballot.hearLeader(one, 2000);
  ballot.loseLeader(2000);
  ballot.schedule.retryAfterRefusal(3000, 0.5);
  assert.is(ballot.schedule.probeAt(3000), 3010);
});

Starts('after answering "bully" a node probes immediately, but not before its boot grace period ends (R14)', () => {
  const ballot = aBallot({ self: 3 });
  ballot.schedule.takeOver(10);
  assert.is(ballot.schedule.probeAt(10), TS);
  ballot.schedule.retryAfterFailure(TS, 1);
  ballot.schedule.takeOver(TS + 5);
  assert.is(ballot.schedule.probeAt(TS + 5), TS + 5);
});

Starts('a node that was paused suspects no peer until it has read its sockets (R20)', () => {
  const ballot = aBallot();
  ballot.hearLeader(one, 1000);
  ballot.noteTimer(1050, 3000);
  assert.ok(ballot.leaderAlive(3000));
  assert.ok(ballot.leaderAlive(3000 + ballot.timing.heartbeatMs - 1));
  assert.not.ok(ballot.leaderAlive(3000 + ballot.timing.heartbeatMs));
  assert.is(ballot.measured.loopLagP99Ms, 0, 'a pause is no lag');
});

Starts('a slightly late timer counts as lag, not as a pause', () => {
  const ballot = aBallot();
  ballot.hearLeader(one, 1000);
  ballot.noteTimer(1240, 1260);
  assert.not.ok(ballot.leaderAlive(1260));
  assert.is(ballot.measured.loopLagP99Ms, 20);
});

Starts('a grey node waits an extra n·D, and stays grey for longer each time (R23)', () => {
  const ballot = aBallot({ self: 3 });
  ballot.turnGrey(1000);
  assert.is(ballot.unelectable(1000), 'grey');
  assert.is(ballot.schedule.probeAt(1000), TS + 3 * D);
  assert.not.equal(ballot.unelectable(1000 + 10 * TS), 'grey');
  ballot.turnGrey(10_000);
  assert.is(ballot.unelectable(10_000 + 20 * TS - 1), 'grey');
  const late = 10_000 + 20 * TS + 640 * TS + 1; // Healthy for long enough to reset the doubling.
  ballot.turnGrey(late);
  assert.is(ballot.unelectable(late + 10 * TS - 1), 'grey');
  assert.not.equal(ballot.unelectable(late + 10 * TS), 'grey');
});

Starts('a node with a full disk lets others go first, and does not run while a promise waits for space (R18)', () => {
  const ballot = aBallot({ self: 3, voters: [3] });
  ballot.diskFull = true;
  assert.is(ballot.schedule.probeAt(0), TS + D);
  assert.ok(ballot.mayProbe(10_000));
  const epoch = ballot.openEpoch();
  assert.not.ok(ballot.mayProbe(10_000));
  ballot.notePromised(epoch, 5);
  assert.ok(ballot.mayProbe(10_000));
});

Starts('binding to a cluster restarts the boot grace period, but only once (R25)', () => {
  const ballot = aBallot({ self: 3, bound: false });
  ballot.bind(rosterOf([1, 2, 3]), 5000);
  assert.is(ballot.schedule.probeAt(5000), 5000 + TS);
  ballot.bind(rosterOf([1, 2, 3]), 9000);
  assert.is(ballot.schedule.probeAt(9000), 5000 + TS);
});

Starts.run();

const Signs = suite('data as a sign of life (R12, R16)');

Signs('a leader counts as heard and a peer as up while their data arrives, even if their pings are queued', () => {
  const ballot = aBallot({ self: 1 });
  see(ballot, 1000);
  ballot.hearLeader(e(1, 3), 1000);
  for (let now = 1200; now <= 9000; now += 200) ballot.receiving(3, now);
  assert.ok(ballot.leaderAlive(9000 + TS));
  assert.not.ok(ballot.leaderAlive(9001 + TS));
  assert.ok(ballot.table.up(3, 9000, TS));
  assert.not.ok(ballot.table.up(2, 9000, TS), 'its data says nothing of others');
});

Signs('data does not keep a leader alive once it has resigned or been silent for too long', () => {
  const ballot = aBallot({ self: 1 });
  see(ballot, 1000);
  ballot.hearLeader(e(1, 3), 1000);
  see(ballot, 1100, [3], { leading: 0 });
  ballot.receiving(3, 1200);
  assert.not.ok(ballot.leaderAlive(1001 + TS));
  ballot.hearLeader(e(1, 3), 2000);
  ballot.receiving(3, 2001 + TS);
  assert.not.ok(ballot.leaderAlive(2001 + TS));
});

Signs('data alone does not mark a peer as up if it has never answered a ping', () => {
  const ballot = aBallot({ self: 1 });
  ballot.receiving(3, 1000);
  assert.not.ok(ballot.table.up(3, 1000, TS));
});

Signs.run();
