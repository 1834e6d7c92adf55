import { suite } from 'uvu';
import * as assert from 'uvu/assert';
import { PeerTable } from '../../../protocol/election/peerTable.ts';
import { start } from '../../../protocol/epoch.ts';
import type { Ping } from '../../../protocol/formats/frames.ts';
import { at, e } from '../../support/actorWorld.ts';
import { aDisk, votersAre } from '../../support/electorate.ts';
import { aPing } from '../../support/pipelineWorld.ts';

const Peers = suite('peer table (PROTOCOL §5)');
const TS = 250;
const aTable = (self: number, priority: number, voters: readonly number[], now?: number): PeerTable =>
  new PeerTable({ self, disk: aDisk, priority, configuration: votersAre(voters) }, now);

/** The peer answers a ping that this node sent at `sentAt`. */
function seen(table: PeerTable, peer: number, sentAt: number, ping: Partial<Ping> = {}, now = sentAt): void {
  table.pinged(peer, aPing(ping), sentAt, now, TS);
}

Peers('a peer is up when it echoes one of our pings, not when it merely sends its own', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  table.pinged(2, aPing(), -1, 1000, TS);
  assert.not.ok(table.up(2, 1000, TS));
  seen(table, 2, 1000);
  assert.ok(table.up(2, 1000, TS));
  assert.ok(table.up(2, 1000 + TS, TS));
  assert.not.ok(table.up(2, 1001 + TS, TS));
});

Peers('a late answer counts from the time when the ping was sent', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  seen(table, 2, 1000, {}, 1300);
  assert.not.ok(table.up(2, 1300, TS));
});

Peers('an older round trip does not override a newer one', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  seen(table, 2, 1000);
  seen(table, 2, 800, {}, 1001);
  assert.ok(table.up(2, 1200, TS));
});

Peers('quorumConnected requires a majority, including this node', () => {
  const table = aTable(1, 0, [1, 2, 3, 4, 5]);
  assert.not.ok(table.quorumConnected(0, TS));
  seen(table, 2, 0);
  assert.not.ok(table.quorumConnected(0, TS));
  seen(table, 3, 0);
  assert.ok(table.quorumConnected(0, TS));
  assert.not.ok(table.quorumConnected(TS + 1, TS));
  assert.ok(table.quorumConnected(TS + 1, 2 * TS));
  assert.ok(aTable(1, 0, [1]).quorumConnected(0, TS));
});

Peers('a closed connection marks the peer as down immediately (R19)', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  seen(table, 2, 0);
  table.closed(2);
  assert.not.ok(table.up(2, 0, TS));
  assert.is(table.upSince(2), Number.POSITIVE_INFINITY);
});

Peers('upSince resets when a peer comes back, not on every ping', () => {
  const table = aTable(1, 0, [1, 2]);
  seen(table, 2, 100);
  seen(table, 2, 200);
  assert.is(table.upSince(2), 100);
  seen(table, 2, 900);
  assert.is(table.upSince(2), 900);
});

Peers('nodes are ranked by priority, then by id', () => {
  const table = aTable(2, 5, [1, 2, 3]);
  assert.ok(table.outranks(2, 3));
  table.noteHello(3, 5, aDisk);
  assert.ok(table.outranks(3, 2));
  table.noteHello(1, 6, aDisk);
  assert.ok(table.outranks(1, 3));
  assert.not.ok(table.outranks(3, 1));
});

Peers('a peer is electable if it is up, has a quorum, is willing to lead and has caught up', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  const can = (): boolean => table.electable(2, start, 0, TS);
  assert.not.ok(can());
  seen(table, 2, 0);
  assert.ok(can());
  for (const unelectable of ['damaged', 'grey', 'leaving', 'unbound', 'disconnected', 'disk'] as const) {
    seen(table, 2, 0, { unelectable });
    assert.not.ok(can(), unelectable);
  }
  seen(table, 2, 0, { quorumConnected: false });
  assert.not.ok(can());
  seen(table, 2, 0);
  assert.ok(can());
  assert.not.ok(table.electable(2, start, TS + 1, TS));
  assert.not.ok(table.electable(9, start, 0, TS));
});

Peers('the cluster lacks space when a majority is present but the nodes with space are not a majority (R-D2)', () => {
  const table = aTable(1, 0, [1, 2, 3], 0);
  const lacks = (now: number, isFull = false): boolean => table.lacksRoom(isFull, now, TS);
  assert.not.ok(lacks(TS), 'who has not been heard of yet may have room');
  assert.not.ok(lacks(TS + 1, true), 'without a majority there are other worries');
  seen(table, 2, 1000, { unelectable: 'disk' });
  assert.ok(lacks(1000), 'node 3 is missed');
  seen(table, 3, 1000);
  assert.equal([lacks(1000), lacks(1000, true)], [false, true]);
  table.closed(3);
  table.closed(2);
  assert.equal([lacks(1000 + TS), lacks(1000 + TS, true)], [false, true], 'a moment without a connection is no end');
});

Peers('a peer that lags by more than the entry limit and by more than a second is not electable', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  const far = 1_000_000;
  seen(table, 2, 0, { position: at(e(1, 1), 10) });
  assert.ok(table.electable(2, at(e(1, 1), 10), 0, TS));
  seen(table, 2, 100, { position: at(e(1, 1), 10) });
  assert.ok(table.electable(2, at(e(1, 1), far), 100, TS), 'a second has not gone by');
  seen(table, 2, 1500, { position: at(e(1, 1), 10) });
  assert.not.ok(table.electable(2, at(e(1, 1), far), 1500, TS));
  seen(table, 3, 1500, { position: at(e(1, 1), far) });
  assert.not.ok(table.ownLogIsNear(at(e(1, 1), 5), 1500));
  // Entries that a peer had and then truncated no longer count, or no node could ever catch up with them.
  seen(table, 3, 1500, { position: at(e(1, 1), 10) });
  assert.ok(table.ownLogIsNear(at(e(1, 1), 5), 2600));
  seen(table, 2, 1501, { position: at(e(1, 1), far - 50_000) });
  assert.ok(table.electable(2, at(e(1, 1), far), 1501, TS));
});

Peers('the rank is the number of electable peers that outrank this node (R15)', () => {
  const table = aTable(2, 0, [1, 2, 3, 4, 5]);
  assert.is(table.rank(start, 0, TS), 0);
  for (const peer of [1, 3, 5]) seen(table, peer, 0);
  assert.is(table.rank(start, 0, TS), 2);
  seen(table, 5, 0, { unelectable: 'grey' });
  assert.is(table.rank(start, 0, TS), 1);
  assert.equal(table.successors(start, 0, TS), [3, 1]);
});

Peers('a non-voting peer is tracked but does not count toward a quorum', () => {
  const table = aTable(1, 0, [1, 2, 3]);
  table.noteHello(9, 100, aDisk);
  table.noteHello(3, 0, 'another disk');
  for (const peer of [3, 9]) seen(table, peer, 1000);
  assert.equal([table.peers, table.voters], [[2, 3, 9], [2]]);
  assert.ok(table.up(9, 1000, TS));
  assert.not.ok(table.quorumConnected(1000, TS));
  seen(table, 2, 1000);
  assert.ok(table.quorumConnected(1000, TS));
});

Peers.run();
