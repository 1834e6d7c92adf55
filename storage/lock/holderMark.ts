/**
 * The empty file `.lock-mark-<digest>` says which lock the folder's last holder had. Its name holds all of that, so it can be made
 * on a full disk. A mark that is lost, stale or copied matches nothing, which only makes the next start slower.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { giveToFolderOwner } from '../folderOwner.ts';
import type { Anchor } from './anchor.ts';

const prefix = '.lock-mark-';

const nameOf = (view: string, anchor: Anchor): string =>
  prefix + createHash('sha256').update(`${view} ${anchor.fingerprint}`).digest('hex').slice(0, 24);

/** Whether the process that has last stamped this anchor had a lock with this view. */
export const hasMark = (folder: string, view: string | undefined, anchor: Anchor): boolean =>
  view !== undefined && existsSync(join(folder, nameOf(view, anchor)));

/** Replaces any earlier mark. Without a view, it leaves none. */
export function placeMark(folder: string, view: string | undefined, anchor: Anchor): void {
  try {
    const own = view === undefined ? undefined : nameOf(view, anchor);
    const marks = readdirSync(folder).filter((name) => name.startsWith(prefix));
    if (own !== undefined && !marks.includes(own)) {
      writeFileSync(join(folder, own), '', { flag: 'wx' });
      giveToFolderOwner(join(folder, own));
    }
    for (const name of marks) if (name !== own) rmSync(join(folder, name), { force: true });
  } catch {
    // The header says why this is harmless.
  }
}
