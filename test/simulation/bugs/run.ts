/**
 * Searches for a seeded bug. `BUG=name node --import hook.js run.js NAME FIRST LAST PATTERN` runs the world that the table lists
 * for NAME with one seed after another, until a violation matches PATTERN. It prints the result as one line of JSON. Without BUG,
 * it runs the same world with the real modules.
 */
import { seededBugs } from './table.ts';
import { play } from './worlds.ts';

export interface Found {
  /** Null when nothing was violated. */
  readonly seed: number | null;
  readonly violations: readonly string[];
}

const [name, first, last, pattern = ''] = process.argv.slice(2);
const bug = seededBugs.find((one) => one.name === name);
if (!bug) throw new Error(`no bug ${name}`);
const shows = new RegExp(pattern);
let found: Found = { seed: null, violations: [] };
for (let seed = Number(first); seed <= Number(last) && found.seed === null; seed++) {
  // Keep only the first line of each violation. The rest is a stack trace.
  const violations = play(bug, seed).map((one) => one.replace(/\n.*/s, '').slice(0, 200));
  const fitting = [...new Set(violations)].filter((one) => shows.test(one));
  if (fitting.length > 0) found = { seed, violations: fitting.slice(0, 5) };
}
process.stdout.write(`${JSON.stringify(found)}\n`);
