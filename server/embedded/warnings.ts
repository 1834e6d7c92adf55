/** What a program that uses `openLog` receives from its node. It has no environment variables to set, and no other node to turn to. */
import { statfsSync } from 'node:fs';
import { sizeOf } from '../../diagnosis/cluster/space/size.ts';
import { sayMs } from '../../protocol/election/fitnessWords.ts';
import type { Logger } from '../logging/logger.ts';
import { problemsOnStderr, withoutPeers } from '../logging/problemsOnStderr.ts';

/** A full disk takes writes again only once the reserve and the next segment fit (R38). */
const minSegments = 5;

export function warnIfDiskIsSmall(dir: string, segmentBytes: number): void {
  const { blocks, bsize } = statfsSync(dir);
  const minBytes = minSegments * segmentBytes;
  if (blocks === 0 || blocks * bsize >= minBytes) return;
  const text = `the disk of ${dir} holds only ${sizeOf(blocks * bsize)}, so the log may never recover once that is full. Choose a disk of at least ${sizeOf(minBytes)}`;
  problemsOnStderr().write('warn', 'disk_too_small', text);
}

export function warningsOf(dir: string): Logger {
  const freeUpSpace = `Delete other files, or see how to shrink the log: distributed-log status --dir ${dir}`;
  return problemsOnStderr({
    ...withoutPeers,
    // A program opens far fewer connections than any limit allows.
    connections_limited: null,
    // This is about the folders of a local cluster, which are named after their nodes.
    other_data_found: null,
    // No job or message depends on the incident history.
    diary_put_aside: null,
    diary_failed: null,
    // A laptop's disk can be 90 % full for years, so the free space decides.
    disk_nearly_full: null,
    disk_space_low: (_, { free_bytes }) =>
      `the disk of ${dir} has only ${sizeOf(Number(free_bytes))} left, and writes are refused once it is full. ${freeUpSpace}`,
    disk_full: () => `the disk of ${dir} is full, so writes are refused until there is room. ${freeUpSpace}`,
    disk_may_forget: (message) => `${message}. If the data must survive that, choose a dir on a local disk`,
    disks_slow: (_, { ms }) =>
      `the disk takes ${sayMs(Number(ms))} for a write, so calls are slow. If this lasts, move ${dir} to a faster disk`,
    node_sick: (_, { cause, ms }) =>
      cause === 'hungDisk'
        ? `the disk has kept a read or write waiting for ${sayMs(Number(ms))}, so calls must wait. If this recurs, move ${dir} to another disk`
        : null,
  });
}
