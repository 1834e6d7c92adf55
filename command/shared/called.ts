/** How the user invoked this command, so that hints can show a command line that works. */
import { basename, dirname } from 'node:path';

/** A global install is on the PATH. A local install or a checkout needs `npx`. */
export function calledAs(started: string | undefined): string {
  const isOnPath =
    started !== undefined && basename(started) === 'distributed-log' && basename(dirname(started)) !== '.bin';
  return isOnPath ? 'distributed-log' : 'npx distributed-log';
}

export const called: string = calledAs(process.argv[1]);
