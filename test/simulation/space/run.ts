/** Runs one trial. The same seed gives the same run. */
import { SeededRandom } from '../../support/seededRandom.ts';
import { runSteps } from '../library/scheduler.ts';
import { drawPlan } from './plan.ts';
import { openTerminal } from './terminal.ts';
import { type TrialName, trials } from './trials.ts';
import { World } from './world.ts';

export interface Outcome {
  /** Undefined if the trial was passed. */
  readonly failure: string | undefined;
  /** The plan, what the operator has read and done, and the nodes' last log lines. */
  readonly story: string;
}

const startMs = 3_000;
const maxRunMs = 20 * 60_000;

export async function runTrial(name: TrialName, seed: number): Promise<Outcome> {
  const random = new SeededRandom(`${name} ${seed}`);
  const plan = drawPlan(random.fork('plan'));
  const world = new World(plan, random);
  const { cluster, process } = world;
  const terminal = openTerminal(world);
  let isPassed = false;
  const failed = (error: unknown): void => void cluster.violations.push(`${error}`);
  process.host.setTimer(maxRunMs, () => failed('the trial does not end'));
  process.host.setTimer(startMs, async () => {
    void world.application.work([...plan.kept, ...plan.garbage]);
    await trials[name](world, terminal).finally(() => world.tellSizes('the trial ends'));
    isPassed = true;
  });
  await runSteps(cluster.clock, () => isPassed || cluster.violations.length > 0, failed).finally(terminal.close);
  const story = [JSON.stringify(plan), ...world.story, cluster.story(30)].join('\n');
  return { failure: cluster.violations[0], story };
}
