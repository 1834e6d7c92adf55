/** With a seeded bug (../../bugs/mutant.ts), `node hunt.ts NAME` prints the first seed that finds it, or nothing. */
import { runLibrary } from '../run.ts';
import { libraryBugs, maxSeeds, optionsFor } from './table.ts';

const bug = libraryBugs.find(({ name }) => name === process.argv[2]);
if (!bug) throw new Error(`no bug ${process.argv[2]}`);
const isExpected = ({ invariant }: { readonly invariant: string }): boolean => invariant === bug.breaks;
for (const seed of new Set([bug.measured, ...Array.from({ length: maxSeeds }, (_, i) => i + 1)])) {
  const { broken } = await runLibrary({ ...optionsFor(bug, seed), stopsAt: isExpected });
  if (!broken.some(isExpected)) continue;
  process.stdout.write(`${seed}`);
  break;
}
