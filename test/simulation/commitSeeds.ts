/** Chooses the seeds of a search, so that every commit tries new ones and a second run of that commit tries the same. */
import { spawnSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';

/** Twelve hex digits leave room to count upwards without leaving the safe integers. */
const digits = 12;

/** The first seed for the commit that is checked out in `folder`. It is random if git is missing or the folder is not a repository. */
export function firstSeedIn(folder: string): number {
  const { status, stdout } = spawnSync('git', ['rev-parse', '--verify', 'HEAD'], { cwd: folder, encoding: 'utf8' });
  const hash = status === 0 ? stdout : randomBytes(digits).toString('hex');
  return Number.parseInt(hash.slice(0, digits), 16);
}
