/**
 * Searches for a seeded bug. With the bug (mutant.ts), `node run.ts NAME` runs the world that the table lists for
 * NAME with one seed after another, until it causes the expected violation. It prints the result as one line of JSON.
 */
import { seededBugs } from './table.ts';
import { play } from './worlds.ts';

export interface Found {
  /** Null when nothing was violated. */
  readonly seed: number | null;
  readonly violations: readonly string[];
}

const bug = seededBugs.find(({ name }) => name === process.argv[2]);
if (!bug) throw new Error(`no bug ${process.argv[2]}`);
// The seed that found the bug last time goes first, because it usually still does.
const seeds = new Set([Math.min(bug.measured, bug.seeds), ...Array.from({ length: bug.seeds }, (_, i) => i + 1)]);
let found: Found = { seed: null, violations: [] };
for (const seed of seeds) {
  const fitting = [...new Set(await play(bug, seed, bug.shows))].filter((one) => bug.shows.test(one));
  if (fitting.length === 0) continue;
  found = { seed, violations: fitting.slice(0, 5) };
  break;
}
process.stdout.write(`${JSON.stringify(found)}\n`);
