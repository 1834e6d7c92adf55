/** Measures a system's resource usage: the memory and CPU time of its processes, and the size of its files. */
import { readdirSync, readFileSync } from 'node:fs';
import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const statusMiB = (pid: number, member: string): number =>
  Number(new RegExp(`^${member}:\\s+(\\d+) kB`, 'm').exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1] ?? 0) /
  1024;
/** The resident memory, as the operating system reports it. */
export const residentMiB = (pid: number): number => statusMiB(pid, 'VmRSS');
/** The highest resident memory that the process has ever had. */
export const peakResidentMiB = (pid: number): number => statusMiB(pid, 'VmHWM');

/** How often the process's threads have gone to sleep, and so have had to be woken. */
export const wakeUps = (pid: number): number =>
  readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8');
    return sum + Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(status)?.[1] ?? 0);
  }, 0);

/** Linux reports CPU time to programs in hundredths of a second, regardless of the kernel's own tick rate. */
const tickMs = 10;
/** The fields of /proc/<pid>/stat (proc(5)) after the name, which may contain any character. */
const fieldsIn = (stat: string): string[] => stat.slice(stat.lastIndexOf(')') + 2).split(' ');
/** Sums utime and stime of all threads. */
export function cpuMsIn(stat: string): number {
  const fields = fieldsIn(stat);
  return (Number(fields[11]) + Number(fields[12])) * tickMs;
}
/** The CPU time used since the process started. */
export const cpuMs = (pid: number): number => cpuMsIn(readFileSync(`/proc/${pid}/stat`, 'utf8'));
/** Like `cpuMs`, for these processes together with their children, including those that have exited. */
export function familyCpuMs(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of readdirSync('/proc').map(Number).filter(Boolean)) {
    try {
      const fields = fieldsIn(readFileSync(`/proc/${pid}/stat`, 'utf8')).map(Number);
      if (pids.includes(pid) || pids.includes(fields[1]!)) for (const each of fields.slice(11, 15)) ticks += each;
    } catch {} // The process has exited in the meantime.
  }
  return ticks * tickMs;
}

/** A running node renames and deletes files and folders meanwhile. */
const zeroIfGone = (error: NodeJS.ErrnoException): number => {
  if (error.code !== 'ENOENT') throw error;
  return 0;
};

/** The disk space of all files in a folder, including what is preallocated. */
export async function allocatedIn(folder: string): Promise<number> {
  const sizes = (await readdir(folder, { withFileTypes: true })).map((entry) => {
    const path = join(folder, entry.name);
    const size = entry.isDirectory() ? allocatedIn(path) : stat(path).then(({ blocks }) => blocks * 512);
    return size.catch(zeroIfGone);
  });
  return (await Promise.all(sizes)).reduce((sum, size) => sum + size, 0);
}

const blockBytes = 1024 * 1024;

/** Finds the end of the written data. The zeros after it are preallocated space. */
async function endOfData(file: FileHandle, size: number): Promise<number> {
  const block = Buffer.alloc(blockBytes);
  for (let from = Math.floor((size - 1) / blockBytes) * blockBytes; from >= 0; from -= blockBytes) {
    const { bytesRead } = await file.read(block, 0, blockBytes, from);
    for (let i = bytesRead - 1; i >= 0; i--) if (block[i] !== 0) return from + i + 1;
  }
  return 0;
}

/** The disk space used by all files in a folder, excluding trailing zeros. */
export async function bytesIn(folder: string): Promise<number> {
  let sum = 0;
  for (const entry of await readdir(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    const file = await open(join(entry.parentPath, entry.name)).catch(() => undefined);
    if (!file) continue; // The file was removed in the meantime.
    try {
      const { size, blocks } = await file.stat();
      if (size > 0) sum += Math.min(blocks * 512, await endOfData(file, size));
    } finally {
      await file.close();
    }
  }
  return sum;
}
