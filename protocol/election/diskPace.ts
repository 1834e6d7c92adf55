/**
 * The pace of the voters' disks: how long a majority of them takes for a write (R110). No leader could commit any sooner, so the timeouts
 * that wait for a disk grow with it. Pure.
 *
 * A voter reports a slow write before it has finished, but with at most 2 s.
 */
import type { NodeId } from '../epoch.ts';
import type { Decides } from './agreedTime.ts';
import { hungFromMs, type WriteTimes } from './fitness.ts';

export interface DiskReading {
  readonly id: NodeId;
  readonly writeMs: number;
}

/** The disks that hold up every commit, and their pace. */
export interface SlowDisks {
  readonly nodes: readonly NodeId[];
  readonly writeMs: number;
}

/** The ordinary timeouts allow for writes that are quicker than this. */
const noticedFromMs = 200;
/** A disk that takes longer than this is not waited for. */
const paceMsMax = 5000;
const slowFromMs = 500;

/**
 * The write time that a node reports to its peers. A median takes several writes to move, and a leader must know sooner. So a slow write
 * counts at once, even before it has finished, but an unfinished one only up to the time at which it may be hanging.
 */
export function reportedWriteMs({ medianMs, lastMs, waitingMs }: WriteTimes): number | null {
  const newestMs = Math.max(lastMs, Math.min(waitingMs, hungFromMs));
  return newestMs < noticedFromMs ? medianMs : Math.max(newestMs, medianMs ?? 0);
}

/** It is 0 for quick disks, and if no majority has been heard from. */
export function paceOf(disks: readonly DiskReading[], decides: Decides): number {
  const sorted = [...disks].sort((a, b) => a.writeMs - b.writeMs);
  const last = sorted.find(({ writeMs }) =>
    decides((id) => sorted.some((one) => one.id === id && one.writeMs <= writeMs)),
  );
  return last && last.writeMs >= noticedFromMs ? Math.min(last.writeMs, paceMsMax) : 0;
}

/** A finding that already stands ends only at half its threshold, so that it does not come and go. */
export function slowDisksAmong(
  disks: readonly DiskReading[],
  decides: Decides,
  had: SlowDisks | null,
): SlowDisks | null {
  const limitMs = had ? slowFromMs / 2 : slowFromMs;
  const writeMs = paceOf(disks, decides);
  if (writeMs < limitMs) return null;
  const nodes = disks.filter((disk) => disk.writeMs >= limitMs).map(({ id }) => id);
  return { nodes: nodes.sort((a, b) => a - b), writeMs };
}
