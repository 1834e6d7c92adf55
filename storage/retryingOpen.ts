/**
 * Opens a file, retrying while file descriptors are exhausted, for example by other processes on the machine. Nothing is wrong
 * with the disk in that case, and reporting a failure would stop the node (R-D2).
 */
import { open as openAtOnce } from 'node:fs';

const retryForMs = 30_000;
const retryEveryMs = 50;

type Opened = (error: NodeJS.ErrnoException | null, fd: number) => void;

export function open(path: string, flags: string | number, done: Opened): void {
  const giveUpAt = performance.now() + retryForMs;
  const attempt = (): void =>
    openAtOnce(path, flags, (error, fd) => {
      const isShortage = error?.code === 'EMFILE' || error?.code === 'ENFILE';
      if (isShortage && performance.now() < giveUpAt) setTimeout(attempt, retryEveryMs);
      else done(error, fd);
    });
  attempt();
}
