/** The command `distributed-log` as users have it: from its bundle, where a checkout would run its sources. */
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { built } from './built.ts';

let installed: string | undefined;

/** The path of scripts/command.mjs in a folder like an installed package. */
export function installedCommand(): string {
  if (installed === undefined) {
    const root = join(import.meta.dirname, '../../');
    const folder = mkdtempSync(join(tmpdir(), 'dlog-command-'));
    process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
    for (const name of ['package.json', 'scripts/command.mjs', 'scripts/nodeVersion.mjs', 'docs/restore.mjs'])
      cpSync(join(root, name), join(folder, name));
    symlinkSync(built(), join(folder, 'dist'), 'junction');
    installed = join(folder, 'scripts/command.mjs');
  }
  return installed;
}
