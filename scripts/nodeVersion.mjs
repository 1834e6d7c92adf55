/** Uses only built-in modules and old syntax, so that an old version of Node shows our message instead of a syntax error. */
import { readFileSync } from 'node:fs';

/** Ends the process unless this version of Node is in `engines`, whose ranges have the form `^1.2.0` or `>=1.2.0`. */
export function checkNode() {
  const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  const [major, minor] = process.versions.node.split('.').map(Number);
  const wanted = [];
  for (const range of engines.node.split(' || ')) {
    const isOpenEnded = range.startsWith('>=');
    const first = range.slice(isOpenEnded ? 2 : 1);
    const [firstMajor, firstMinor] = first.split('.').map(Number);
    if (major === firstMajor ? minor >= firstMinor : isOpenEnded && major > firstMajor) return;
    wanted.push(isOpenEnded ? `${first} or newer` : `${first} or a later ${firstMajor}.x`);
  }
  process.stderr.write(
    `distributed-log needs Node.js ${wanted.join(', or ')}; this is ${process.versions.node} (${process.execPath}).\n` +
      'Install a newer one (https://nodejs.org) and run the command again.\n',
  );
  process.exit(1);
}
