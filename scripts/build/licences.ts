/** Writes the notices that the licences of bundled packages ask for. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dist, root, writeOutput } from './folders.ts';

const packageFolder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/;

function noticeOf(folder: string): string {
  const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
  const file = readdirSync(folder).find((each) => /^licen[cs]e/i.test(each));
  const text = file === undefined ? `${license}\n` : readFileSync(join(folder, file), 'utf8');
  return `The bundles of distributed-log contain the package ${name} ${version}, under this licence:\n\n${text}`;
}

/** `bundled` has the paths of all bundled files, relative to the repository. */
export function writeLicences(bundled: readonly string[]): Promise<void> {
  const folders = new Set(bundled.flatMap((path) => packageFolder.exec(path)?.[0] ?? []));
  const notices = [...folders].sort().map((folder) => noticeOf(join(root, folder)));
  return writeOutput(join(dist, 'library/LICENSES.txt'), notices.join('\n\n'));
}
