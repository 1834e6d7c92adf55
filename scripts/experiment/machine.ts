/** Describes the machine that ran a measurement, and the version that was measured. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { cpus, loadavg, release, totalmem, type } from 'node:os';
import { join } from 'node:path';
import { jsonIn } from '../../command/localCluster/nodeClient.ts';
import type { Machine } from './results.ts';

/** The directory of package.json. This file is compiled into <outDir>/scripts/experiment/. */
const root = join(import.meta.dirname, '../..');

export function machine(): Machine {
  const processors = cpus();
  return {
    cpu: processors[0]?.model.trim() ?? 'unknown',
    cores: processors.length,
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    kernel: `${type()} ${release()}`,
    node: process.version,
    loadAverage: Math.round((loadavg()[0] ?? 0) * 100) / 100,
  };
}

/** The release and the commit. Uncommitted changes are flagged, and without git the commit is unknown. */
export function version(): { readonly release: string; readonly commit: string } {
  const { version: named } = jsonIn(readFileSync(join(root, 'package.json'), 'utf8'));
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: root, encoding: 'utf8', stdio: ['ignore', 'pipe', 'ignore'] }).trim();
  try {
    const changed = git('status', '--porcelain', '--untracked-files=no') !== '';
    return { release: String(named), commit: `${git('rev-parse', '--short', 'HEAD')}${changed ? ', changed' : ''}` };
  } catch {
    return { release: String(named), commit: 'unknown' };
  }
}
