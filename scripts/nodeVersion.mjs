/** Uses only built-in modules and old syntax, so that an old version of Node shows our message instead of a syntax error. */
import { readFileSync } from 'node:fs';

/** The words for `engines` of package.json, which the manual uses too. */
const supported = 'Node.js 22.2 or later (20.15 also works, but has reached its end of life)';

/** Ends the process unless this version of Node is in `engines`, whose ranges have the form `^1.2.0` or `>=1.2.0`. */
export function checkNode() {
  const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  const [major, minor] = process.versions.node.split('.').map(Number);
  for (const range of engines.node.split(' || ')) {
    const isOpenEnded = range.startsWith('>=');
    const first = range.slice(isOpenEnded ? 2 : 1);
    const [firstMajor, firstMinor] = first.split('.').map(Number);
    if (major === firstMajor ? minor >= firstMinor : isOpenEnded && major > firstMajor) return;
  }
  process.stderr.write(
    `distributed-log needs ${supported}; this is ${process.versions.node} (${process.execPath}).\n` +
      'Install a newer one (https://nodejs.org) and run the command again.\n',
  );
  process.exit(1);
}
