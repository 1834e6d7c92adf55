/**
 * Opens a file, retrying while file descriptors are exhausted, for example by other processes on the machine. Nothing is wrong
 * with the disk in that case, and reporting a failure would stop the node (R-D2).
 */
import { open as openAtOnce } from 'node:fs';
import { privateFile } from './modes.ts';

const retryForMs = 30_000;
const retryEveryMs = 50;
const failuresBeforeWarning = 10;

type Opened = (error: NodeJS.ErrnoException | null, fd: number) => void;

/** `waiting` is called once if the shortage lasts, because meanwhile it looks like a disk that hangs. */
export function open(
  path: string,
  flags: string | number,
  waiting: (error: NodeJS.ErrnoException) => void,
  done: Opened,
): void {
  const giveUpAt = performance.now() + retryForMs;
  let failures = 0;
  const attempt = (): void =>
    openAtOnce(path, flags, privateFile, (error, fd) => {
      const isShortage = error?.code === 'EMFILE' || error?.code === 'ENFILE';
      if (isShortage && ++failures === failuresBeforeWarning) waiting(error);
      if (isShortage && performance.now() < giveUpAt) setTimeout(attempt, retryEveryMs);
      else done(error, fd);
    });
  attempt();
}
