/** Describes the machine that was measured, because results from different machines are not comparable. */
import { execFileSync } from 'node:child_process';
import { machine } from '../../../scripts/experiment/machine.ts';

/** The output of a command, or an empty string if it fails. */
export const said = (command: string, ...args: string[]): string => {
  try {
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return '';
  }
};

/** `folder` is on the disk that is measured. */
export function describeMachine(folder: string): string {
  const { cores, cpu, memoryGiB, node } = machine();
  const fileSystem = said('df', '--output=fstype', folder).split('\n')[1] ?? 'an unknown file system';
  return `${cores} cores (${cpu}), ${memoryGiB} GiB, ${fileSystem} and Node ${node.slice(1)}`;
}
