/**
 * Simulates torn writes: after a power cut, any subset of the unsynced sectors may be on the disk (R-D3).
 *
 *   stop the node > read its files (what was written) > cut the power > read the disk (what was synced)
 *                 > for each sector that differs, choose one of the two versions at random
 *
 * The cut itself (disks.ts) keeps none of those sectors, but a disk with its own cache keeps some. For example, the end of a
 * record may survive without its beginning.
 *
 * - Only sectors that were written before the cut reach the disk, each at its own offset. No data is invented.
 * - A stopped node starts no new writes, and syncs only what it has already written. So the contents read before the cut are
 *   never older than what is on the disk.
 */
import { closeSync, fsyncSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { until } from '../../support/realCluster.ts';
import type { SeededRandom } from '../../support/seededRandom.ts';

const sectorBytes = 512;
const blockBytes = 64 * 1024;

export interface Torn {
  /** The number of sectors that differed. */
  readonly unsynced: number;
  /** How many of those reached the disk anyway. */
  readonly kept: number;
}

/** File contents by file name. */
export type Written = ReadonlyMap<string, Buffer>;

/** Stops a process with SIGSTOP, and resolves once all its threads have stopped. */
export async function stopped(pid: number): Promise<void> {
  process.kill(pid, 'SIGSTOP');
  const tasks = `/proc/${pid}/task`;
  const isStopped = (task: string): boolean => {
    let stat: string;
    try {
      stat = readFileSync(join(tasks, task, 'stat'), 'utf8');
    } catch {
      return true; // The thread has just exited.
    }
    // The state follows the name, which is in parentheses and may contain any character. T means stopped, and t stopped by a
    // tracer.
    return /^[Tt]$/.test(stat.slice(stat.lastIndexOf(')') + 2, stat.lastIndexOf(')') + 3));
  };
  await until(`${pid} to stop`, () => (readdirSync(tasks).every(isStopped) ? true : undefined), 30_000, 1);
}

/** Reads the files in a folder, including unsynced data. Skips files whose name starts with a dot, such as temporary ones. */
export function writtenIn(folder: string): Written {
  const files = readdirSync(folder, { withFileTypes: true }).filter((each) => each.isFile() && each.name[0] !== '.');
  return new Map(files.map(({ name }) => [name, readFileSync(join(folder, name))]));
}

/** Yields the offsets of the sectors in `written` that are not on the disk. */
function* differing(written: Buffer, synced: Buffer): Generator<number> {
  for (let block = 0; block < synced.length; block += blockBytes) {
    const end = block + blockBytes;
    if (written.subarray(block, end).equals(synced.subarray(block, end))) continue;
    for (let at = block; at < end && at < synced.length; at += sectorBytes) {
      if (!written.subarray(at, at + sectorBytes).equals(synced.subarray(at, at + sectorBytes))) yield at;
    }
  }
}

/** After the power cut, writes a random subset of the unsynced sectors to the disk. */
export function tear(folder: string, written: Written, random: SeededRandom): Torn {
  let [unsynced, kept] = [0, 0];
  for (const [name, bytes] of [...written].sort()) {
    const luck = random.pick([0.1, 0.5, 0.9]);
    let synced: Buffer;
    try {
      synced = readFileSync(join(folder, name));
    } catch {
      continue; // The file's directory entry was not synced.
    }
    if (synced.length !== bytes.length) continue;
    const fd = openSync(join(folder, name), 'r+');
    for (const at of differing(bytes, synced)) {
      unsynced++;
      if (!random.chance(luck)) continue;
      kept++;
      writeSync(fd, bytes, at, Math.min(sectorBytes, bytes.length - at), at);
    }
    fsyncSync(fd);
    closeSync(fd);
  }
  return { unsynced, kept };
}
