/** Feeds the ballot's checkup with this node's measurements and its peers' vitals, and passes on what follows from them (R100, R101). */

import type { Ballot } from '../../protocol/election/ballot.ts';
import type { DiskWaits } from '../../protocol/election/checkup.ts';
import type { NodeId } from '../../protocol/epoch.ts';
import type { Vitals } from '../../protocol/formats/vitals.ts';
import type { Clock, WallClock } from '../ports.ts';
import type { AgreedClock } from '../runtime/agreedClock.ts';
import type { DiskTimes } from '../runtime/timedDisk.ts';
import type { FitnessLog } from './fitnessLog.ts';

export interface VitalsContext {
  readonly ballot: Ballot;
  readonly clock: Clock;
  /** The node's own wall clock, and the one that is kept on the agreed time. */
  readonly wallClock: WallClock;
  readonly agreedClock: AgreedClock;
  readonly fitnessLog: FitnessLog;
  readonly timers: { heartbeatAt: number };
  readonly diskTimes: DiskTimes;
  readonly writes: {
    /** Since when the pipeline has been waiting for the disk. */
    batchSince: number | null;
    /** When this process was last paused. */
    wokeAt: number;
  };
}

const pausedFromMs = 500;

const ownTimeIn = ({ wallClock }: VitalsContext): number | null => (wallClock.isShared ? null : wallClock.now());

function diskWaitsIn({ ballot, diskTimes, writes }: VitalsContext, now: number): DiskWaits {
  const msSince = (since: number): number => Math.max(0, now - Math.max(since, writes.wokeAt));
  // A batch may also be waiting for a file to be created or removed. A full disk refuses it, and is reported as such.
  const batchSince = ballot.diskFull ? now : Math.max(writes.batchSince ?? now, diskTimes.wroteAt);
  return {
    waitingMs: msSince(Math.min(diskTimes.writingSince, batchSince)),
    readingMs: msSince(diskTimes.readingSince),
  };
}

/** Runs at each heartbeat. Returns the vitals for its ping. */
export function examine(context: VitalsContext, now: number): Vitals {
  const { ballot, writes, timers, fitnessLog } = context;
  const { checkup, table } = ballot;
  // A busy or paused process is notified of a write late, and that is not the disk's fault.
  const lateMs = Math.max(0, now - timers.heartbeatAt);
  if (lateMs > pausedFromMs) writes.wokeAt = now;
  const quickestMs = context.diskTimes.takeQuickestWriteMs();
  if (quickestMs !== null) checkup.writes.add(Math.max(0, Math.min(quickestMs - lateMs, now - writes.wokeAt)), now);
  const { paceMs } = checkup;
  checkup.examine(ownTimeIn(context), diskWaitsIn(context, now), now);
  if (checkup.paceMs !== paceMs) ballot.retime();
  context.agreedClock.agreed = checkup.time;
  fitnessLog.noteClocks(checkup.time, now);
  fitnessLog.noteDisks(checkup.slowDisks);
  fitnessLog.note(table.self, checkup.fitnessOf(table.self, now));
  // Nothing new is known about a silent peer, except that it may have failed.
  for (const peer of table.peers)
    if (table.up(peer, now, ballot.timing.suspectMs) || checkup.lapses.isCoolingDown(peer, now))
      fitnessLog.note(peer, checkup.fitnessOf(peer, now));
  return { ...checkup.own, wallMs: context.wallClock.now(), lapses: checkup.lapses.all(now) };
}

/** A node may win an election before its next heartbeat, so news of a clock takes effect at once. */
export function noteVitals(context: VitalsContext, peer: NodeId, vitals: Vitals, roundTripMs: number): void {
  const { checkup } = context.ballot;
  const now = context.clock.now();
  if (!checkup.noteVitals(peer, vitals, roundTripMs, now)) return;
  checkup.compareClocks(ownTimeIn(context), now);
  context.agreedClock.agreed = checkup.time;
}
