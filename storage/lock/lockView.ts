/**
 * A lock works only within one kernel and one mount. Docker Desktop's host, or the upper folder of an overlay mount, sees the same
 * files, but finds every lock free. A *view* names a lock together with where it is seen from. A free lock proves that its holder
 * has ended only to a process with the same view.
 */
import { lstatSync, readFileSync, statfsSync } from 'node:fs';
import { hostname } from 'node:os';
import { dirname } from 'node:path';

/** Only one kernel at a time can mount these, so their locks are reliable even across a reboot. By the `type` of statfs(2). */
const diskFileSystems = new Set([
  0xef53, // ext2, ext3 and ext4
  0x58465342, // XFS
  0x9123683e, // Btrfs
  0xf2f52010, // F2FS
  0x2fc12fc1, // ZFS
]);

/** This process's view of a lock's socket or file, or undefined if that is missing or the view cannot be determined. */
export function viewOf(path: string): string | undefined {
  try {
    // The time tells the file from an earlier one with the same number.
    const { dev, ino, mtimeNs } = lstatSync(path, { bigint: true });
    const file = `${ino}@${mtimeNs}`;
    if (process.platform !== 'linux') return `${hostname()} ${dev} ${file}`;
    if (diskFileSystems.has(statfsSync(dirname(path)).type)) return `disk ${file}`;
    return `${readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()} ${dev} ${file}`;
  } catch {
    return undefined;
  }
}
