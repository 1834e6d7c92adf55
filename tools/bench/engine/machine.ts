/** Describes the machine that was measured, because results from different machines are not comparable. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { machine } from '../../../scripts/experiment/machine.ts';
import type { Machine as Host } from '../../../scripts/experiment/results.ts';

export interface Machine extends Host {
  readonly fileSystem: string;
  readonly disk: string;
}

/** The output of a command, or an empty string if it fails. */
export const said = (command: string, ...args: string[]): string => {
  try {
    return execFileSync(command, args, { encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  } catch {
    return '';
  }
};
const read = (path: string): string => {
  try {
    return readFileSync(path, 'utf8').trim();
  } catch {
    return '';
  }
};

function diskOf(device: string): string {
  const name = device.replace('/dev/', '');
  const parent = said('lsblk', '--noheadings', '--output', 'pkname', device).split('\n')[0] || name;
  const turns = read(`/sys/block/${parent}/queue/rotational`) === '1' ? 'rotating' : 'not rotating';
  const cache = read(`/sys/block/${parent}/queue/write_cache`);
  return [device, read(`/sys/block/${parent}/device/model`), turns, cache].filter((part) => part !== '').join(', ');
}

export function machineOf(folder: string): Machine {
  const [device = '', system = ''] = said('df', '--output=source,fstype', folder).split('\n')[1]?.split(/\s+/) ?? [];
  const { loadAverage, ...host } = machine();
  return { ...host, fileSystem: system || 'unknown', disk: diskOf(device) || 'unknown', loadAverage };
}
