/** Runs one trial. The same seed gives the same run. */
import { SeededRandom } from '../../support/seededRandom.ts';
import { runSteps } from '../library/scheduler.ts';
import { drawPlan, type Plan } from './plan.ts';
import { openTerminal } from './terminal.ts';
import { type Trial, type TrialName, trials } from './trials.ts';
import { World } from './world.ts';

export interface Outcome {
  /** Undefined if the trial was passed. */
  readonly failure: string | undefined;
  /** The plan, what the operator has read and done, and the nodes' last log lines. */
  readonly story: string;
}

const startMs = 3_000;
const maxRunMs = 20 * 60_000;

export function runTrial(name: TrialName, seed: number): Promise<Outcome> {
  const random = new SeededRandom(`${name} ${seed}`);
  return runPlan(drawPlan(random.fork('plan')), random, trials[name]);
}

export async function runPlan(plan: Plan, random: SeededRandom, trial: Trial): Promise<Outcome> {
  const world = new World(plan, random);
  const { cluster, process } = world;
  const terminal = openTerminal(world);
  let isPassed = false;
  const failed = (error: unknown): void => void cluster.violations.push(`${error}`);
  process.host.setTimer(maxRunMs, () => failed('the trial does not end'));
  process.host.setTimer(startMs, async () => {
    void world.application.work([...plan.kept, ...plan.garbage]);
    await trial(world, terminal).finally(() => world.tellSizes('the trial ends'));
    isPassed = true;
  });
  await runSteps(cluster.clock, () => isPassed || cluster.violations.length > 0, failed).finally(terminal.close);
  const story = [JSON.stringify(plan), ...world.story, cluster.story(30)].join('\n');
  return { failure: cluster.violations[0], story };
}
