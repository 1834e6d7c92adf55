/** Uses only built-in modules and old syntax, so that an old version of Node shows our message instead of a syntax error. */
import { readFileSync } from 'node:fs';

/** Ends the process if this version of Node is older than `engines` of package.json, which has the form `>=26`. */
export function checkNode() {
  const { engines } = JSON.parse(readFileSync(new URL('../package.json', import.meta.url), 'utf8'));
  const oldest = Number(engines.node.slice('>='.length));
  const { node, bun, deno } = process.versions;
  // Bun and Deno only imitate a version of Node, so the one that they name says little.
  if (bun || deno || Number.parseInt(node, 10) >= oldest) return;
  process.stderr.write(
    `distributed-log needs Node.js ${oldest} or later; this is ${node} (${process.execPath}).\n` +
      'Install a newer one (https://nodejs.org) and run the command again.\n',
  );
  process.exit(1);
}
