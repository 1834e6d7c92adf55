/** `node test/simulation/space/search.ts TRIAL FIRST [LAST]` prints how each seed ends. For one seed, it also tells the story. */
import { runTrial } from './run.ts';
import { type TrialName, trials } from './trials.ts';

const [name = '', first = '1', last = first] = process.argv.slice(2);
if (!(name in trials)) throw new Error(`there is no trial ${name}; accepted: ${Object.keys(trials).join(', ')}`);
for (let seed = Number(first); seed <= Number(last); seed++) {
  const { failure, story } = await runTrial(name as TrialName, seed);
  if (first === last) process.stdout.write(`${story}\n`);
  process.stdout.write(`${name} ${seed}: ${failure ?? 'passed'}\n`);
  if (failure !== undefined) process.exitCode = 1;
}
