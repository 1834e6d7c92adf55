/**
 * Searches for deploys that change what an instance does. Each seed is one trial (trial.ts).
 *
 * After a deploy, every pending task must run its own code, every outcome must reach its own transition, and nothing else may start or
 * get lost. Otherwise the instance must wait and say why, which it may do only if the change is not an allowed one (verdict.ts).
 * The few changes that no library could get right are left out, and leeway.ts names them.
 */
import { type Counts, Trial } from './trial.ts';

/** Tries the seeds from 1 on, until it has checked this many deploys. `SEED=7` tries only that one. It throws at the first fault. */
export async function search(deploys: number): Promise<Counts> {
  const counts: Counts = {};
  const { SEED: only } = process.env;
  for (let seed = Number(only ?? 1); (counts.deploys ?? 0) < deploys; seed++) {
    const trial = new Trial(seed, counts);
    await trial.run().catch((error) => {
      const replay = `SEED=${seed} npm test -- deploys/search.slow`;
      throw new Error(`${error.message}\n\n${trial.story.join('\n')}\n\nTo repeat this: ${replay}`, { cause: error });
    });
    if (only !== undefined) break;
  }
  return counts;
}
