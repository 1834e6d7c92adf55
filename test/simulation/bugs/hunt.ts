/** Searches for a seeded bug in a child process, so that the module is replaced only there. Control runs need no child. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { withBug } from './mutant.ts';
import type { Found } from './run.ts';
import type { SeededBug } from './table.ts';
import { play } from './worlds.ts';

/** Matches all violations except those of liveness, which the simulator's own tests and the liveness bugs cover. */
const safety = /^(?!§10|answers:|I1[6-9]|I2[01])/;

/** Runs seeds until the bug causes a violation. */
export async function hunt(bug: SeededBug): Promise<Found> {
  const { name, measured } = bug;
  const mutant = withBug(bug, 'test/simulation/bugs/run.ts');
  // Most hunts are over before inlining would pay for its compile time.
  const { stdout } = await promisify(execFile)(process.execPath, ['--no-turbo-inlining', ...mutant, name]);
  const found = JSON.parse(stdout) as Found;
  if (found.seed !== null && found.seed !== measured)
    process.stdout.write(`note: seed ${found.seed} finds ${name}. Put it in bugs/table.ts to save the search.\n`);
  return found;
}

/** The violations of each control run so far. One run often finds several bugs. */
const controlRuns = new Map<string, readonly string[]>();

/** Runs the seed that found the bug to its end with the real modules, and returns the violations. */
export async function control(bug: SeededBug, seed: number): Promise<readonly string[]> {
  const key = JSON.stringify([bug.world, bug.streams, bug.groups, seed]);
  const violations = controlRuns.get(key) ?? (await play(bug, seed));
  controlRuns.set(key, violations);
  return violations.filter((one) => safety.test(one) || bug.shows.test(one));
}
