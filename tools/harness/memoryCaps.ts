/** Runs nodes in cgroups with a memory limit, which includes their page cache. The kernel kills a node that exceeds it, as in a container. */
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** New cgroups go below that of this process, so that any limits on the run as a whole still apply. */
function findOwnCgroup(): string | undefined {
  const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
  return own && join('/sys/fs/cgroup/memory', own);
}

/** Returns why this process cannot cap the memory of others, or undefined if it can. */
export const obstacleToCaps = (): string | undefined =>
  process.platform === 'linux' && process.getuid?.() === 0 && findOwnCgroup()
    ? undefined
    : 'a memory cap needs root, and the memory controller of cgroup v1';

export class MemoryCaps implements Disposable {
  readonly #bytes: number;
  readonly #cgroups: string[] = [];

  constructor(capMiB: number) {
    const obstacle = obstacleToCaps();
    if (obstacle) throw new Error(obstacle);
    this.#bytes = capMiB * 2 ** 20;
  }

  /** Makes a cgroup for a node, and returns the wrapper command that starts it there. This is the cluster's option `under`. */
  readonly under = (id: number): string[] => {
    const cgroup = join(findOwnCgroup() as string, `dlog-${process.pid}-${id}`);
    mkdirSync(cgroup);
    this.#cgroups.push(cgroup);
    // The second limit includes swap, and exists only if the kernel accounts for that.
    for (const limit of ['memory.limit_in_bytes', 'memory.memsw.limit_in_bytes'].map((file) => join(cgroup, file)))
      if (existsSync(limit)) writeFileSync(limit, `${this.#bytes}`);
    return ['sh', '-c', 'echo $$ > "$0/cgroup.procs" && exec "$@"', cgroup];
  };

  /** The nodes must have ended. */
  [Symbol.dispose](): void {
    for (const cgroup of this.#cgroups.splice(0)) rmdirSync(cgroup);
  }
}
