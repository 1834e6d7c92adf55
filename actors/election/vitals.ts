/** Feeds the ballot's checkup with this node's measurements and its peers' vitals, and passes on what follows from them (R100, R101). */
import type { Clock, WallClock } from '../ports.ts';
import type { Ballot } from '../protocol/election/ballot.ts';
import type { NodeId } from '../protocol/epoch.ts';
import type { Vitals } from '../protocol/formats/vitals.ts';
import type { AgreedClock } from '../runtime/agreedClock.ts';
import type { FitnessLog } from './fitnessLog.ts';

export interface VitalsContext {
  readonly ballot: Ballot;
  readonly clock: Clock;
  /** The node's own wall clock, and the one that is kept on the agreed time. */
  readonly wallClock: WallClock;
  readonly agreedClock: AgreedClock;
  readonly fitnessLog: FitnessLog;
  readonly timers: { heartbeatAt: number };
  readonly writes: DiskWaits;
}

export interface DiskWaits {
  /** The quickest write since the last heartbeat. */
  quickestMs: number | null;
  /** Since when the pipeline has been waiting for the disk, and since when a promise has. */
  batchSince: number | null;
  promiseSince: number | null;
  /** When this process was last paused. */
  wokeAt: number;
}

const pausedFromMs = 500;

const ownTimeIn = ({ wallClock }: VitalsContext): number | null => (wallClock.isShared ? null : wallClock.now());

/** Runs at each heartbeat. Returns the vitals for its ping. */
export function examine(context: VitalsContext, now: number): Vitals {
  const { ballot, writes, timers, fitnessLog } = context;
  const { checkup, table } = ballot;
  // A busy event loop hears late of a write, and that is not the disk's fault.
  const lateMs = Math.max(0, now - timers.heartbeatAt);
  if (writes.quickestMs !== null) checkup.writes.add(Math.max(0, writes.quickestMs - lateMs), now);
  writes.quickestMs = null;
  writes.promiseSince = ballot.durable < ballot.promised ? (writes.promiseSince ?? now) : null;
  if (lateMs > pausedFromMs) writes.wokeAt = now;
  const since = Math.max(writes.wokeAt, Math.min(writes.batchSince ?? now, writes.promiseSince ?? now));
  // A full disk refuses writes, and is reported as such.
  const waitingMs = ballot.diskFull ? 0 : now - since;
  checkup.examine(ownTimeIn(context), waitingMs, now);
  context.agreedClock.agreed = checkup.time;
  fitnessLog.noteClocks(checkup.time, now);
  fitnessLog.note(table.self, checkup.fitnessOf(table.self, now));
  // Nothing new is known about a silent peer, except that it may have failed.
  for (const peer of table.peers)
    if (table.up(peer, now, ballot.timing.suspectMs) || checkup.lapses.isResting(peer, now))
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
